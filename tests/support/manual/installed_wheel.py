"""The package as users get it: a wheel, installed in an environment of its own."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

ROOT = Path(__file__).parents[3]

#: The files and folders from which the wheel is built.
SOURCES = (
    *("pyproject.toml", "setup.py", "pytest_fusion.py", "README.md", "CONTRIBUTING.md"),
    *("cluster", "fusion", "fusion_gym", "docs", "examples", "protos"),
)


def install(folder: Path) -> Path:
    """Build and install the wheel below ``folder``, without an index; return the environment.

    The environment borrows the dependencies of the running one.
    """
    environment = folder / "environment"
    venv.create(environment, symlinks=True)
    python = environment / "bin" / "python"
    _pip("--python", python, "install", "--no-compile", build(folder))

    # Python runs no .pth files of folders that are added like this, so an editable installation
    # of the clone stays out.
    borrowed = {sysconfig.get_path(name) for name in ("purelib", "platlib")}
    (packages_of(environment) / "borrowed.pth").write_text("\n".join(borrowed), encoding="utf-8")
    return environment


def packages_of(environment: Path) -> Path:
    (packages,) = environment.glob("lib/python*/site-packages")
    return packages


def variables_of(environment: Path, home: Path) -> dict[str, str]:
    """Return the variables of a user without a desktop, who has activated ``environment``."""
    own = str(Path(sys.prefix) / "bin") if sys.prefix != sys.base_prefix else None
    path = [each for each in os.environ["PATH"].split(os.pathsep) if each != own]
    return {
        "PATH": os.pathsep.join([str(environment / "bin"), *path]),
        "HOME": str(home),
        "LANG": "C.UTF-8",
        "SHELL": "/bin/bash",
    }


def build(folder: Path) -> Path:
    """Build the wheel in ``folder``, and return its file."""
    # A build in the clone would leave files there, and pack those of earlier builds.
    copy = folder / "sources"
    copy.mkdir(parents=True)
    for name in SOURCES:
        if (ROOT / name).is_dir():
            shutil.copytree(ROOT / name, copy / name, ignore=shutil.ignore_patterns("__pycache__"))
        else:
            shutil.copy(ROOT / name, copy)
    _pip("wheel", "--no-build-isolation", "--wheel-dir", folder, copy)
    shutil.rmtree(copy)
    (wheel,) = folder.glob("*.whl")
    return wheel


def _pip(*words: str | Path) -> None:
    offline = ("--no-deps", "--no-index", "--no-cache-dir", "--disable-pip-version-check")
    subprocess.run((sys.executable, "-m", "pip", *words, *offline, "--quiet"), check=True)


if __name__ == "__main__":
    build(Path(sys.argv[1]))
