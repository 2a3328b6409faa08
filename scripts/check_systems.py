"""Checks that only ``cluster.system`` and the parts for Linux depend on one system.

    python scripts/check_systems.py

mypy finds functions that Windows or macOS lacks. A search finds code that asks for the system,
which would hide such functions from mypy. ``lint-imports`` has the contract for modules.
"""

from __future__ import annotations

import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[1]
SHIPPED = ("cluster", "fusion", "fusion_gym", "pytest_fusion.py")
PLATFORMS = ("win32", "darwin")
LAYER = "cluster.system"

#: Code that asks which system this is, or reads the /proc of Linux.
_ASKS_FOR_SYSTEM = re.compile(
    r"\bsys\.platform\b|\bos\.name\b|\bplatform\.system\(\) *(==|!=|in )"
    r"|\b(has|get)attr\((os|signal|socket|select|time)\b|Path\(f?\"/proc"
)

#: Added to mypy's settings, to skip the model's functions, which take most of mypy's time. The
#: model may not import OS-specific modules.
_WITHOUT_MODEL = """
[[tool.mypy.overrides]]
module = ["fusion.*"]
ignore_errors = true
"""


def linux_only() -> list[str]:
    """Return the packages and modules that only Linux runs."""
    with (ROOT / "pyproject.toml").open("rb") as file:
        modules: list[str] = tomllib.load(file)["tool"]["fusion"]["linux_only"]
    return modules


def is_within(module: str, packages: list[str]) -> bool:
    return any(f"{module}.".startswith(f"{package}.") for package in packages)


def module_of(file: str) -> str:
    return ".".join(Path(file).with_suffix("").parts)


def questions_in(file: str, text: str) -> Iterator[str]:
    """Yield a message for each line of a portable file that asks for the system."""
    if not is_within(module_of(file), [LAYER, *linux_only()]):
        for number, line in enumerate(text.splitlines(), 1):
            if _ASKS_FOR_SYSTEM.search(line):
                yield f"{file}:{number}: only {LAYER} may ask for the system"


def portable_errors(report: str) -> list[str]:
    """Return the errors in a report of mypy, except for those in the parts for Linux."""
    exempt = linux_only()
    errors = (line for line in report.splitlines() if ": error: " in line)
    return [line for line in errors if not is_within(module_of(line.partition(":")[0]), exempt)]


def _start_mypy(platform: str) -> subprocess.Popen[str]:
    cache = ROOT / ".mypy_cache" / platform
    cache.mkdir(parents=True, exist_ok=True)
    settings = cache / "settings.toml"
    project = (ROOT / "pyproject.toml").read_text(encoding="utf-8")
    settings.write_text(project + _WITHOUT_MODEL, encoding="utf-8")
    options = (f"--platform={platform}", f"--cache-dir={cache}", f"--config-file={settings}")
    command = [sys.executable, "-m", "mypy", *options, *SHIPPED]
    return subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True)


def main() -> int:
    checks = {platform: _start_mypy(platform) for platform in PLATFORMS}
    files = [file for top in SHIPPED for file in (*ROOT.glob(f"{top}/**/*.py"), ROOT / top)]
    problems = [
        problem
        for file in sorted(filter(Path.is_file, files))
        for problem in questions_in(str(file.relative_to(ROOT)), file.read_text(encoding="utf-8"))
    ]
    for platform, check in checks.items():
        report, _ = check.communicate()
        has_checked = check.returncode in (0, 1) and "source file" in report
        errors = portable_errors(report) if has_checked else [f"mypy has failed: {report}"]
        problems += [f"{error} (for {platform})" for error in errors]
    print("\n".join(problems) or f"No issues found for {' and '.join(PLATFORMS)}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
