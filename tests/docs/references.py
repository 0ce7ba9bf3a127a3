"""Finds references to pages, headings, source paths and property ids that do not exist.

Docs are the Markdown files and the man pages. Other files are checked only for the pages and property ids
that they cite. They may also cite the outside pages that the glossary maps to ours.
"""

import fnmatch
import os
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path

GLOSSARY = "docs/internals/glossary.md"
PROPERTIES = "docs/reference/properties.md"
MAN_PAGES = "packaging/man/"
# Test inputs, and this test with its planted faults.
NOT_SEARCHED = ("tests/data/", "tests/docs/")

FENCED = re.compile(r"^```.*?^```$", re.M | re.S)
CODE = re.compile(r"`([^`\n]+)`")
URL = re.compile(r"\b[a-z]+://\S+")
LINK = re.compile(r"\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)", re.M)
PAGE = re.compile(r"(?<![\w./*-])([\w./-]*\w\.md)\b(#[\w-]+)?")
PATH = re.compile(r"(?<![\w./*$}:-])(?:\./)?[\w.-]*/[\w./*{},-]*")
PATH_PREFIX = re.compile(r"\$\w+/|\.\./")  # as in $here/docs and ../docs
SOURCE_NAME = re.compile(r"(?<![\w./*-])[\w*][\w./*-]*\.(?:h|cc|py)\b")
PROPERTY_ID = re.compile(r"(?<![\w.-])[A-Z][1-9]\d?(?:\.\d)?b?(?!\w|\.\d)")
# A table row with an id, a name and a sentence.
DEFINITION = re.compile(rf"^\| ({PROPERTY_ID.pattern}) \| [^|\s][^|]*\| [^|\s]", re.M)
OUTSIDE_TABLE = re.compile(r"<!-- outside pages -->.*?<!-- end -->", re.S)
RESERVED_IDS = re.compile(r"^These ids are reserved: .*", re.M)
OWN_ANCHOR = re.compile(r'<a id="([\w-]+)"></a>')
FIRST_CELL = re.compile(r"^\|[^|\n]*", re.M)


def blank(pattern: re.Pattern[str], text: str) -> str:
    """Replaces each match with spaces, so that offsets and line numbers stay."""
    return pattern.sub(lambda match: re.sub(r"[^\n]", " ", match.group()), text)


def anchors(markdown: str) -> set[str]:
    """The anchors that a page sets itself, and those of its headings, as GitHub makes them."""
    found = set(OWN_ANCHOR.findall(blank(FENCED, markdown)))
    for heading in re.findall(r"^#+ +(.*?) *$", blank(FENCED, markdown), re.M):
        slug = re.sub(r"[^\w -]", "", re.sub(r"\]\([^)]*\)", "", heading).lower()).replace(" ", "-")
        anchor, repeats = slug, 0
        while anchor in found:
            repeats += 1
            anchor = f"{slug}-{repeats}"
        found.add(anchor)
    return found


def expand_braces(path: str) -> list[str]:
    """a/{b,c} gives a/b and a/c."""
    match = re.fullmatch(r"(.*?)\{([^{}]*)\}(.*)", path)
    if not match:
        return [path]
    return [full for part in match[2].split(",") for full in expand_braces(match[1] + part + match[3])]


class Repository:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.files: set[str] = set()
        self.folders: set[str] = set()
        for folder, subfolders, names in os.walk(root):
            here = Path(folder).relative_to(root)
            subfolders[:] = [name for name in subfolders if not self.is_generated(here / name)]
            self.folders.add(here.as_posix())
            self.files.update((here / name).as_posix() for name in names)
        self.properties = set(DEFINITION.findall(self.read(PROPERTIES)))
        table = OUTSIDE_TABLE.search(self.read(GLOSSARY))
        cells = " ".join(FIRST_CELL.findall(table.group())) if table else ""
        self.outside_pages = {match[1] for match in PAGE.finditer(cells)}

    def is_generated(self, folder: Path) -> bool:
        if folder.name.startswith(".") and folder.name != ".ci":
            return True
        is_build = folder.parent == Path() and re.fullmatch(r"build(-.*)?", folder.name)
        return bool(is_build) or folder.name == "__pycache__" or (self.root / folder / "CMakeCache.txt").exists()

    def read(self, path: str) -> str:
        return (self.root / path).read_text(encoding="utf-8", errors="replace")

    def problems(self) -> list[str]:
        """One line for each bad reference: FILE:LINE: what is wrong."""
        found = []
        for path in sorted(self.files):
            if path.startswith(NOT_SEARCHED):
                continue
            text = self.read(path)
            is_doc = path.endswith(".md") or path.startswith(MAN_PAGES)
            for offset, problem in sorted(self.check_doc(path, text) if is_doc else self.check_source(text)):
                line = text.count("\n", 0, offset) + 1
                found.append(f"{path}:{line}: {problem}")
        return found

    def check_doc(self, path: str, text: str) -> Iterator[tuple[int, str]]:
        if path == GLOSSARY:
            text = OUTSIDE_TABLE.sub(lambda table: blank(FIRST_CELL, table.group()), text)
        if path == PROPERTIES:
            text = blank(RESERVED_IDS, text)
        if path.startswith(MAN_PAGES):
            text = blank(re.compile(r"\\f[BIRP]"), text)
        for link in LINK.finditer(blank(CODE, blank(FENCED, text))):
            target = link[1] or link[2]
            if not URL.match(target):
                yield from ((link.start(), problem) for problem in self.check_link(path, target))
        text = blank(URL, blank(LINK, text))
        for page in PAGE.finditer(text):
            yield from ((page.start(), problem) for problem in self.check_mention(path, page[1], page[2] or ""))
        text = blank(PAGE, text)
        yield from self.check_paths(text)
        for name in PROPERTY_ID.finditer(text):
            if name.group() not in self.properties:
                yield name.start(), f"property {name.group()} is not defined in {PROPERTIES}"

    def check_source(self, text: str) -> Iterator[tuple[int, str]]:
        if "\0" in text:
            return
        for page in PAGE.finditer(blank(URL, blank(PATH_PREFIX, text))):
            if page[1] not in self.outside_pages and not self.has_file_ending(page[1]):
                yield page.start(), f"no such page: {page[1]}"
        families = {name[0] for name in self.properties}
        for name in PROPERTY_ID.finditer(text):
            if name.group()[0] in families and name.group() not in self.properties:
                yield name.start(), f"property {name.group()} is not defined in {PROPERTIES}"

    def check_link(self, page: str, target: str) -> Iterator[str]:
        name, _, anchor = target.partition("#")
        path = posixpath.normpath(posixpath.join(posixpath.dirname(page), name)) if name else page
        if path not in self.files and path not in self.folders:
            yield f"broken link: {target}"
        elif anchor and path.endswith(".md") and anchor not in anchors(self.read(path)):
            yield f"no such heading: {target}"

    def check_mention(self, page: str, name: str, anchor: str) -> Iterator[str]:
        """A page that is named without a link may be beside this one, in docs/ or its folders, or at the top."""
        for folder in (posixpath.dirname(page), "docs", "docs/admin", "docs/internals", "docs/reference", ""):
            path = posixpath.normpath(posixpath.join(folder, name))
            if path in self.files:
                if anchor and anchor[1:] not in anchors(self.read(path)):
                    yield f"no such heading: {name}{anchor}"
                return
        yield f"no such page: {name}"

    def check_paths(self, text: str) -> Iterator[tuple[int, str]]:
        """Paths from the top of the repository anywhere, and source files by any end of their path in code spans."""
        reported = set()
        for match in PATH.finditer(text):
            written = match.group().rstrip(".,")
            path = written.removeprefix("./")
            if written.startswith("./") or path.split("/")[0] in self.folders - {"."}:
                for missing in (each for each in expand_braces(path) if not self.has_path(each)):
                    reported.add(match.start())
                    yield match.start(), f"no such path: {missing}"
        for span in CODE.finditer(blank(FENCED, text)):
            for name in SOURCE_NAME.finditer(span[1]):
                offset = span.start(1) + name.start()
                if offset not in reported and not self.has_file_ending(name.group()):
                    yield offset, f"no such file: {name.group()}"

    def has_path(self, path: str) -> bool:
        """A file or folder, a glob, or a file without its extension, as in sim/world."""
        path = path.rstrip("/")
        if path in self.files or path in self.folders:
            return True
        return any(fnmatch.filter(self.files, path + extension) for extension in ("", ".*"))

    def has_file_ending(self, end: str) -> bool:
        if "*" in end:
            return bool(fnmatch.filter(self.files, end) or fnmatch.filter(self.files, "*/" + end))
        return end in self.files or any(path.endswith("/" + end) for path in self.files)
