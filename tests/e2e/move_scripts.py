"""The scripts of quorate-move, laid out as in the package."""

import pathlib
import re
import shutil
import subprocess
import tempfile

PACKAGING = pathlib.Path(__file__).resolve().parents[2] / "packaging"


def install(usr: pathlib.Path, packaging: pathlib.Path = PACKAGING) -> None:
    (usr / "sbin").mkdir(parents=True, exist_ok=True)
    shutil.copy(packaging / "scripts/quorate-move", usr / "sbin")
    shutil.copytree(packaging / "move", usr / "share/quorate/move")
    shutil.copy(packaging / "debian/functions", usr / "share/quorate")


def shell(script: str) -> str:
    """What the script prints in a quorate-move that has loaded its parts, and has done nothing else."""
    with tempfile.TemporaryDirectory() as usr:
        install(pathlib.Path(usr))
        command = pathlib.Path(usr, "sbin/quorate-move")
        head, _ = command.read_text().split('\nread_arguments "$@"\n')
        command.write_text(head + "\n" + script)
        return subprocess.check_output(["bash", command], env={}, text=True, stderr=subprocess.STDOUT, timeout=900)


def functions(printed: str) -> dict[str, str]:
    """By name, the bodies in what `declare -f` has printed."""
    return dict(re.findall(r"(?ms)^(\w+) \(\) \n(.*?^\})", printed))


def sent_functions() -> dict[str, str]:
    return functions(shell("definitions"))
