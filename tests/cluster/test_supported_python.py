"""The Python version that the project names, and the interpreter that ``make`` chooses."""

from __future__ import annotations

import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from packaging.specifiers import SpecifierSet

ROOT = Path(__file__).parents[2]
SCRIPT = ROOT / "scripts" / "make-venv.sh"

#: Runs the code of ``-c`` in a real Python with a changed identity, and only marks a new ``venv``.
FAKE = """#!{python} -IS
import os, shutil, sys, sysconfig, types
if sys.argv[1:3] == ["-m", "venv"]:
    shutil.rmtree(sys.argv[-1], ignore_errors=True)
    os.makedirs(sys.argv[-1] + "/bin")
    if not {makes_venv}:
        sys.exit(1)
    for name in ("pip", "python"):
        os.symlink(sys.argv[0], sys.argv[-1] + "/bin/" + name)
    sys.exit()
for name in ("ctypes", "ensurepip", "sqlite3", "ssl", "venv"):
    sys.modules[name] = None if name == {lacks!r} else types.ModuleType(name)
sysconfig.get_config_var = {{"Py_GIL_DISABLED": {free_threaded}}}.get
sys.implementation.name = {implementation!r}
sys.version_info = (3, {minor}, 0, {level!r}, 0)
if sys.argv[1] == "-c":
    exec(sys.argv[2])
"""
USUAL = {
    "makes_venv": True,
    "lacks": "",
    "free_threaded": 0,
    "implementation": "cpython",
    "level": "final",
}


class Machine:
    """A clone's folder, and a PATH of two folders with fake interpreters."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.places = [folder / "first place", folder / "second"]
        for place in self.places:
            place.mkdir()

    def install(self, name: str, minor: int, place: int = 0, **changes: object) -> Path:
        file = self.places[place] / name
        file.write_text(FAKE.format(python=sys.executable, minor=minor, **USUAL | changes))
        file.chmod(0o755)
        return file

    def install_failing_shim(self, name: str) -> None:
        (self.places[0] / name).write_text("#!/bin/sh\necho 'pyenv: not found' >&2\nexit 127\n")
        (self.places[0] / name).chmod(0o755)

    def install_uv(self, file: Path, python: Path) -> None:
        """Write a uv that provides ``python``, and notes its arguments."""
        file.write_text(
            f'#!/bin/sh\necho "$@" > uv-arguments\nexec "{python}" -m venv --clear .venv\n'
        )
        file.chmod(0o755)

    def make(self, **variables: str) -> subprocess.CompletedProcess[str]:
        environment = {"PATH": ":".join(map(str, self.places)), **variables}
        return subprocess.run(
            [SCRIPT, ".venv"],
            cwd=self.folder,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )

    def chosen(self, **variables: str) -> Path:
        made = self.make(**variables)
        assert made.returncode == 0, made.stderr
        return (self.folder / ".venv/bin/python").readlink()


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    return Machine(tmp_path)


def test_all_name_the_same_version() -> None:
    version = (ROOT / ".python-version").read_text(encoding="utf-8").strip()
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    allowed = SpecifierSet(project["requires-python"])
    assert [f"3.{minor}" for minor in range(100) if f"3.{minor}" in allowed] == [version]
    for page in ("README.md", "docs/start/install.md"):
        assert f"Python {version}" in (ROOT / page).read_text(encoding="utf-8")


def test_the_supported_one_is_chosen_under_any_name(machine: Machine) -> None:
    machine.install("python3", 15)
    machine.install("python3.13", 13)
    supported = machine.install("python", 14, place=1)
    assert machine.chosen() == supported


def test_the_path_decides_between_equal_versions(machine: Machine) -> None:
    machine.install("python3", 14, place=1)
    first = machine.install("python3.14", 14)
    assert machine.chosen() == first


def test_a_failing_shim_hides_nothing(machine: Machine) -> None:
    machine.install_failing_shim("python3.14")
    hidden = machine.install("python3.14", 14, place=1)
    assert machine.chosen() == hidden


@pytest.mark.parametrize(
    "defect",
    [
        {"lacks": "ensurepip"},
        {"lacks": "sqlite3"},
        {"makes_venv": False},
        {"free_threaded": 1},
        {"level": "candidate"},
        {"implementation": "pypy"},
    ],
    ids=lambda defect: "-".join(map(str, *defect.items())),
)
def test_an_unsuitable_one_is_passed_over(machine: Machine, defect: dict) -> None:
    machine.install("python3.14", 14, **defect)
    later = machine.install("python3", 14, place=1)
    assert machine.chosen() == later


def test_the_variable_wins(machine: Machine) -> None:
    machine.install("python3.14", 14)
    named = machine.install("mine", 14)
    assert machine.chosen(PYTHON="mine") == named


@pytest.mark.parametrize(("name", "why"), [("python3", "is 3.9"), ("absent", "does not run")])
def test_a_wrong_variable_is_refused(machine: Machine, name: str, why: str) -> None:
    machine.install("python3", 9)
    machine.install("python3.14", 14)
    made = machine.make(PYTHON=name)
    assert made.returncode == 1
    assert f"PYTHON={name} {why}; Python 3.14 is needed" in made.stderr
    assert not (machine.folder / ".venv").exists()


def test_an_existing_environment_is_kept(machine: Machine) -> None:
    kept = machine.install("python3", 14, place=1)
    assert machine.chosen() == kept
    machine.install("python3.14", 14)
    assert machine.chosen() == kept


def test_an_environment_with_another_version_is_replaced(machine: Machine) -> None:
    older = machine.install("python3.11", 11)
    subprocess.run([older, "-m", "venv", machine.folder / ".venv"], check=True)
    supported = machine.install("python3.14", 14)
    assert machine.chosen() == supported


def test_uv_provides_a_missing_one(machine: Machine) -> None:
    machine.install("python3", 15)
    provided = machine.install("elsewhere", 14)
    machine.install_uv(machine.places[1] / "uv", provided)
    assert machine.chosen() == provided
    assert "--python 3.14 .venv" in (machine.folder / "uv-arguments").read_text()


def test_pip_installs_a_missing_uv_in_the_clone(machine: Machine) -> None:
    provided = machine.install("elsewhere", 14)
    machine.install_uv(machine.folder / "download", provided)
    pip = machine.folder / "pip"
    pip.write_text('#!/bin/sh\ncase "$*" in install*uv) /bin/cp download .uv/bin/uv; esac\n')
    python = machine.places[0] / "python3"
    python.write_text('#!/bin/sh\n[ "$2" = venv ] && /bin/mkdir -p $4/bin && /bin/cp pip $4/bin\n')
    pip.chmod(0o755)
    python.chmod(0o755)
    assert machine.chosen() == provided


def test_the_message_without_any_names_what_was_found(machine: Machine) -> None:
    assert machine.make().stderr.startswith("Python 3.14 is needed, and uv couldn't provide it")
    machine.install("python3", 10)
    without_venv = machine.install("python3.14", 14, lacks="ensurepip")
    made = machine.make()
    assert made.returncode == 1
    assert str(without_venv) in made.stderr
    assert "make PYTHON=" in made.stderr
