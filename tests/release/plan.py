"""The units of ./check --release, and what must be built for them. CONTRIBUTING.md describes the parts."""

import json
import os
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import lab_cases
from lab_cases import Case
from results import ROOT
from unit import ALL_PROCESSORS, ALONE, ONE_PROCESSOR, THROUGH_CTEST, WAITS, Unit

FULL = {"QUORATE_FULL": "1"}
SUITES = ["bookworm", "trixie"]
PACKAGE_TESTS = ["package", "move", "one_command", "handover", "pcs", "trial", "from_apt"]  # as in package_test
# With a filter that leaves out the cases that QUORATE_FULL does not change.
DEEP_SEARCHES = {
    "reconfig_explorer_test": "-ConfigExplorer.TwoNodes:ConfigExplorer.TwoNodesAndASpare:"
                              "ConfigExplorer.ThreeNodesAndOneEdit:ConfigExplorer.UnequalVotes:LongStories.*",
    "cfs_explorer_test": "-FoundStory.*",
}
LARGER_WORLDS = {
    "sim_world_test": ["*Seeds.BreakNothing*", "SequenceWrap.*", "Sleeping.NoStepCostsTheKeeperItsQuorum"],
    "sim_experiment_test": ["Experiment.LossAndPausesExcludeNobodyOf32Nodes"],
}
SANITIZED_LABS = ["e2e_cfsd", "e2e_cfsd_chaos", "e2e_process", "e2e_hostile", "cfs_fuse_mount_test"]
TIMES_THE_SEEDS = 10
SHARDS = 4  # of the lint, and of a search under sanitizers

# The names of the preparations.
TESTS, SANITIZED, PLANTED, PACKAGE = (f"prepare/{name}" for name in ("tests", "sanitized", "planted", "package"))


@dataclass
class Test:
    """One of ctest's, in build/."""

    name: str
    command: list[str]
    labels: list[str]
    serial: bool

    def script(self) -> tuple[str, list[str]]:
        """Its Python file, if it has one, and the classes that it chooses."""
        for place, word in enumerate(self.command):
            if word.endswith("_test.py"):
                return os.path.relpath(word, ROOT), [each for each in self.command[place + 1:] if each != "-v"]
        return "", []


def output(*command: str) -> str:
    return subprocess.check_output(command, cwd=ROOT, text=True)


def ctest_tests(*options: str) -> list[Test]:
    tests = []
    for test in json.loads(output("ctest", "--test-dir", "build", "--show-only=json-v1", *options))["tests"]:
        properties = {each["name"]: each["value"] for each in test.get("properties", [])}
        tests.append(Test(test["name"], test.get("command", []), properties.get("LABELS", []),
                          properties.get("RUN_SERIAL", False)))
    return tests


def stage(name: str, *words: str) -> list[str]:
    return ["./check", "--only", name, *words]


def releases() -> dict[str, str]:
    return {f"prepare/release-{commit}": commit for commit in output("tests/support/build-released", "--list").split()}


def preparations() -> list[Unit]:
    """They have no line in the results, since each machine needs its own. All of them go on where they were stopped."""
    return [
        Unit(TESTS, stage("release-build"), ALL_PROCESSORS),
        Unit(SANITIZED, stage("release-sanitizer-build"), ALL_PROCESSORS),
        Unit(PLANTED, ["tests/mutants/run", "-n"], ALL_PROCESSORS),
        Unit(PACKAGE, ["env", "DPKG_DEB_COMPRESSOR_TYPE=none", "packaging/build-deb", "--from", "build"]),
        *(Unit(f"prepare/{suite}", ["packaging/build-deb", "--suite", suite], ALL_PROCESSORS) for suite in SUITES),
        *(Unit(f"prepare/{suite}-arm64", ["packaging/build-deb", "--suite", suite, "--arm64"], ALL_PROCESSORS)
          for suite in SUITES),
        *(Unit(name, ["env", "CMAKE_BUILD_PARALLEL_LEVEL=1", "tests/support/build-released", "--for-tests", commit])
          for name, commit in releases().items()),
    ]


def python(file: str) -> list[str]:
    return [sys.executable, file, "-v"]


def cases_run_by(test: Test, short: list[Case]) -> list[Case]:
    file, classes = test.script()
    return [case for case in short if case.file == file and case.name and not case.long_only
            and (not classes or {case.name, case.name.partition(".")[0]} & set(classes))]


def load_of(cases: list[Case]) -> str:
    if any(case.runs_alone for case in cases):
        return ALONE
    return ONE_PROCESSOR if any(case.busy or case.booted for case in cases) else WAITS


def ctest_unit(part: str, folder: str, test: Test, short: list[Case], needs: list[str]) -> Unit:
    name = f"{part}/{test.name}"
    load = ALONE if test.serial else WAITS if "lab" in test.labels else ONE_PROCESSOR
    if "lab" in test.labels and (cases := cases_run_by(test, short)):
        return Unit(name, python(test.script()[0]), ALONE if test.serial else load_of(cases), needs,
                    {"QUORATE_BUILD": str(ROOT / folder)}, [case.name for case in cases], is_lab=True)
    return Unit(name, [THROUGH_CTEST, folder, test.name], load, needs, is_lab="lab" in test.labels)


def part_all(tests: list[Test], short: list[Case]) -> Iterator[Unit]:
    """What ./check --all runs, except its sample of the part sanitizers."""
    for test in tests:
        own = [case for case in short if case.file == test.script()[0]]
        if not own or not all(case.long_only for case in own):
            yield ctest_unit("all", "build", test, short, [TESTS])
    for name in "format", "simulator", "fresh-machine":
        yield Unit(f"all/{name}", stage(name), ALL_PROCESSORS)
    for name in "local-cluster", "quickstart":
        yield Unit(f"all/{name}", stage(name), WAITS, [TESTS])
    folders = [folder for folder in ROOT.iterdir() if not re.fullmatch(r"\.git|build|build-.*", folder.name)]
    sources = sorted(str(path.relative_to(ROOT)) for folder in folders for path in folder.rglob("*")
                     if path.suffix in (".cc", ".h"))
    lints = [f"all/lint@{shard + 1}" for shard in range(SHARDS)]
    for shard, name in enumerate(lints):
        own = sources[shard * len(sources) // SHARDS:(shard + 1) * len(sources) // SHARDS]
        yield Unit(name, stage("lint", *own), ALL_PROCESSORS)
    yield Unit("all/lint", stage("lint"), ALL_PROCESSORS)  # by now, it finds the C++ in its cache


def long_labs(tests: list[Test], short: list[Case], full: list[Case]) -> Iterator[Unit]:
    """The parts daemons and packages: each case that --all does not run, or runs at a smaller size."""
    tests = [*tests, Test("local-cluster", [str(ROOT / "tests/e2e/local_cluster_test.py"), "AsCaller"], [], False)]
    in_all = {(case.file, case.name) for test in tests for case in cases_run_by(test, short)}
    groups = defaultdict(list)
    for case in full:
        if case.grows or (case.file, case.name) not in in_all:
            groups[case.file, case.name.partition(".")[0] if case.shares_set_up else case.name].append(case)
    older = list(releases())
    for (file, name), cases in groups.items():
        short_name = Path(file).name.removesuffix("_test.py")
        needs = older if any(case.starts_a_release for case in cases) else []
        places = {"daemons": (FULL, needs)}
        if short_name in PACKAGE_TESTS:
            places = {f"packages/{suite}": (
                FULL | {"QUORATE_SUITE": suite, "QUORATE_PACKAGES": str(ROOT / "build" / suite)},
                [*needs, f"prepare/{suite}"]) for suite in SUITES}
        elif cases[0].booted:
            places = {"daemons": (FULL | {"QUORATE_PACKAGES": str(ROOT / "build")}, [*needs, PACKAGE])}
        for place, (env, prepared) in places.items():
            yield Unit(f"{place}/{short_name}:{name}".rstrip(":"), python(file), load_of(cases), prepared, env,
                       [case.name for case in cases if case.name], is_lab=True)


def part_searches() -> Iterator[Unit]:
    for program, chosen in DEEP_SEARCHES.items():
        suite = ""
        for line in output(f"build/bin/{program}", "--gtest_list_tests", f"--gtest_filter={chosen}").splitlines():
            if re.match(r"\S+\.( |$)", line):
                suite = line.split()[0]
            elif line.startswith("  "):
                case = suite + line.split()[0]
                yield Unit(f"searches/{program.partition('_')[0]}:{case.removeprefix('Explorer/').replace('/', '.')}",
                           [f"build/bin/{program}", f"--gtest_filter={case}"], env=FULL)


def part_simulator(on_request: list[Test]) -> Iterator[Unit]:
    for program, filters in LARGER_WORLDS.items():
        for chosen in filters:
            yield Unit(f"simulator/{program}:{chosen.strip('*.')}",
                       [f"build/bin/{program}", f"--gtest_filter={chosen}"], needs=[TESTS], env=FULL)
    partitions = "build/bin/sim_partition_schedule_test"
    yield Unit("simulator/shrinking", [partitions, "--gtest_filter=*Schedules.Shrink*"], needs=[TESTS],
               env={"RC_PARAMS": "seed=20240229"})
    for seed in range(1, SHARDS + 1):
        yield Unit(f"simulator/partitions@{seed}", [partitions, "--gtest_filter=-*.Shrink*"], needs=[TESTS],
                   env={"RC_PARAMS": f"seed={seed} max_success={1000 // SHARDS}"})
    for test in on_request:
        part = "mutants" if "mutants" in test.name else "all" if "standalone" in test.labels else "simulator"
        yield ctest_unit(part, "build", test, [], [TESTS])
    yield Unit("simulator/report", stage("long-report"))


def part_seeds() -> Iterator[Unit]:
    for line in re.findall(r"^[a-z].*", (ROOT / "tests/sim/campaigns.txt").read_text(), re.M):
        faults, nodes, seeds, *options = line.split()
        name = re.sub(r"[ -]+", "-", re.sub(r" --enforce| --floor.*", "", line))
        yield Unit(f"seeds/{name}", ["build/bin/totem-sim", "run", "--jobs", "1", "--faults", faults, "--nodes", nodes,
                                     "--seeds", str(TIMES_THE_SEEDS * int(seeds)), *options])


def part_mutants() -> Iterator[Unit]:
    hunters = re.findall(r"^\w+ +(\S+)", (ROOT / "tests/mutants/mutants.txt").read_text(), re.M)
    for hunter in sorted({"*.toml" if each.endswith(".toml") else each for each in hunters}):
        yield Unit("mutants/by-" + hunter.replace("*.toml", "scenarios"),
                   ["tests/mutants/run", "-j", str(len(os.sched_getaffinity(0))), "-p", hunter], ALL_PROCESSORS,
                   [PLANTED])


def part_sanitizers(tests: list[Test], short: list[Case]) -> Iterator[Unit]:
    for test in tests:
        if {"standalone", "unsanitized"} & set(test.labels):
            continue
        if "lab" in test.labels and test.name not in SANITIZED_LABS:
            continue
        unit = ctest_unit("sanitizers", "build-asan", test, short, [SANITIZED])
        if "search" not in test.labels:
            yield unit
            continue
        for shard in range(SHARDS):
            yield Unit(f"{unit.name}@{shard + 1}", unit.command, needs=unit.needs,
                       env={"GTEST_TOTAL_SHARDS": str(SHARDS), "GTEST_SHARD_INDEX": str(shard)})
    yield Unit("sanitizers/threads", stage("long-threads"), ALL_PROCESSORS)


def part_packages() -> Iterator[Unit]:
    for suite in SUITES:
        yield Unit(f"packages/{suite}/apt-install", ["packaging/package_test", "--install", suite],
                   needs=[f"prepare/{suite}"])
        yield Unit(f"packages/{suite}/arm64", ["packaging/package_test", "--arm64", suite],
                   needs=[f"prepare/{suite}-arm64"])
    yield Unit("packages/dist-upgrade", ["packaging/package_test", "--dist-upgrade"],
               needs=[f"prepare/{suite}" for suite in SUITES])
    yield Unit("packages/fresh-machine-to-the-end", stage("long-fresh-machine"), ALONE)
    # From an empty cache, a first run can take longer than a unit may.
    cache = os.path.join(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "quorate-first-run")
    for case in re.findall(r"cases=\((.*)\)", (ROOT / "packaging/first_run_test").read_text())[0].split():
        yield Unit(f"packages/first-run-{case}", stage("long-first-run", case), ALONE, env={"CCACHE_DIR": cache},
                   is_one_case=True)


def part_vms() -> Iterator[Unit]:
    names = output(sys.executable, "-B", "tests/vms/kernels_test.py", "--list").split()
    for group in (name for name in names if "." not in name):
        yield Unit(f"vms/{group}", ["tests/vms/run"], ALONE, [PACKAGE], {"QUORATE_PACKAGES": str(ROOT / "build")},
                   [name for name in names if name.startswith(group + ".")])


def units() -> list[Unit]:
    tests, with_long = ctest_tests(), ctest_tests("-C", "long", "-LE", "slow")
    on_request = [test for test in with_long if test.name not in {each.name for each in tests}]
    short, full = lab_cases.listed(full=False), lab_cases.listed(full=True)
    return [*part_searches(), *long_labs(tests, short, full), *part_all(tests, short), *part_simulator(on_request),
            *part_seeds(), *part_mutants(), *part_sanitizers(with_long, short), *part_packages(), *part_vms(),
            Unit("soak/soak", python("tests/e2e/soak.py"), ALONE, limit_s=2 * 3600)]
