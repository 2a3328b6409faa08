"""Try the oldest and the newest versions of all dependencies that pyproject.toml allows.

    python -m scripts.check_versions [wheels] [oldest] [newest]

``wheels`` checks that what an installer chooses needs no compiler on any supported system.
Each other set is installed into a virtual environment of its own, where the product runs once in
virtual time and once for real, and some of its tests pass. Both use the interpreter of this script.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tomllib
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from packaging.requirements import Requirement
from packaging.version import Version

from tests.support.ray_heads import head_home

ROOT = Path(__file__).parents[1]

#: Packages of the extra `dev` that run tests.
TESTING = ("pytest", "pytest-timeout", "pytest-xdist", "hypothesis")

#: Tests that reach dependencies which the commands do not: tables, compression, the REST interface.
TESTS = ("files/importers", "frontends/rest", "files/datacenter", "roles/agent/test_migration.py")

#: Tests of the private parts of Ray that make a launch fast. A launch works without them, slowly.
OF_RAY = "tests/live/test_ray_shortcuts.py"

#: The systems of docs/start/install.md, as uv names them.
SYSTEMS = (
    "x86_64-manylinux_2_28",
    "aarch64-manylinux_2_28",
    "aarch64-apple-darwin",
    "x86_64-apple-darwin",
    "x86_64-pc-windows-msvc",
)


def main() -> None:
    """Check the sets that the arguments name; the exit code tells whether all work."""
    checks = ["wheels", *SETS]
    chosen = sys.argv[1:] or checks
    if unknown := set(chosen) - set(checks):
        sys.exit(f"unknown: {', '.join(sorted(unknown))}; choose among {', '.join(checks)}")
    for name in chosen:
        with TemporaryDirectory(prefix=f"fusion-{name}-") as folder:
            if name == "wheels":
                check_wheels(Path(folder))
            else:
                try_out(Path(folder), install(Path(folder), SETS[name]))
        print(f"{name}: all works", flush=True)


def check_wheels(folder: Path) -> None:
    """Resolve the dependencies for each system, then require wheels of exactly those versions."""
    run([sys.executable, "-m", "pip", "install", "--quiet", "--target", folder, "uv"])
    for system in SYSTEMS:
        chosen = folder / f"{system}.txt"
        resolve: list[str | Path] = [folder / "bin" / "uv", "pip", "compile", "--quiet"]
        resolve += ["--python", sys.executable, "--python-platform", system]
        run([*resolve, "pyproject.toml", "--output-file", chosen])
        run([*resolve, "--only-binary", ":all:", chosen, "--output-file", folder / "wheels.txt"])


def requirements() -> list[Requirement]:
    """Return what pyproject.toml requires to run the product and its tests."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    running = [Requirement(text) for text in project["dependencies"]]
    developing = map(Requirement, project["optional-dependencies"]["dev"])
    return [*running, *(each for each in developing if each.name in TESTING)]


def oldest(requirement: Requirement) -> str:
    """Return the requirement of the oldest allowed version that this interpreter can install."""
    command = [sys.executable, "-m", "pip", "index", "versions", "--only-binary=:all:"]
    listing = subprocess.run(
        [*command, requirement.name], capture_output=True, text=True, check=True
    ).stdout
    (line,) = [line for line in listing.splitlines() if line.startswith("Available versions:")]
    versions = map(Version, line.partition(":")[2].replace(" ", "").split(","))
    return f"{requirement.name}=={min(requirement.specifier.filter(versions))}"


SETS: dict[str, Callable[[Requirement], str]] = {"oldest": oldest, "newest": str}


def install(folder: Path, version_of: Callable[[Requirement], str]) -> Path:
    """Install the product with these versions; return the interpreter that has them."""
    run([sys.executable, "-m", "venv", folder / "venv"])
    python = folder / "venv" / "bin" / "python"
    versions = [version_of(each) for each in requirements()]
    pip: list[str | Path] = [
        python,
        "-m",
        "pip",
        "install",
        "--quiet",
        "--disable-pip-version-check",
    ]
    run([*pip, "--upgrade", "--upgrade-strategy=eager", *versions, "--editable", ROOT])
    run([python, "-m", "pip", "list", "--disable-pip-version-check"])
    return python


def try_out(folder: Path, python: Path) -> None:
    """Run the commands that a user begins with, then the tests."""
    home = head_home(folder / "home")
    variables = os.environ | {"HOME": str(home), "FUSION_HOME": str(home / "fusion")}
    fusion = python.with_name("fusion")
    run([fusion, "sim", "demo", "--for", "2m"], variables)
    run([fusion, "study", "consolidation"], variables)
    try:
        run([fusion, "up", "demo", "--detach", "--api"], variables)
        run([fusion, "status"], variables)
    finally:
        run([fusion, "down"], variables)
    tests = [ROOT / "tests" / "cluster" / each for each in TESTS]
    pytest: list[str | Path] = [python, "-m", "pytest", "-q"]
    run([*pytest, "-m", "not nightly and not live", "-n", "auto", *tests], variables)
    run([*pytest, OF_RAY], variables)


def run(command: Sequence[str | Path], variables: Mapping[str, str] | None = None) -> None:
    """Run a command of one set. Ends this script where it fails."""
    print("$", *command, flush=True)
    code = subprocess.run(command, cwd=ROOT, env=variables, check=False).returncode
    if code:
        sys.exit(f"failed with exit code {code}")


if __name__ == "__main__":
    main()
