"""The scripts of quorate-move, laid out as in the package."""

import pathlib
import shutil

PACKAGING = pathlib.Path(__file__).resolve().parents[2] / "packaging"


def install(usr: pathlib.Path, packaging: pathlib.Path = PACKAGING) -> None:
    (usr / "sbin").mkdir(parents=True, exist_ok=True)
    shutil.copy(packaging / "scripts/quorate-move", usr / "sbin")
    shutil.copytree(packaging / "move", usr / "share/quorate/move")
    shutil.copy(packaging / "debian/functions", usr / "share/quorate")
