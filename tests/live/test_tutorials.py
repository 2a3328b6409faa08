"""Every command and program of the README and the tutorials runs as written, from a wheel."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.manual import installed_wheel
from tests.support.manual.installed_wheel import ROOT, packages_of, variables_of
from tests.support.manual.page_reader import Reader
from tests.support.manual.page_steps import Command, Step, steps_of
from tests.support.monitoring.observe_command import path_with_grafana
from tests.support.programs.program_experiments import need_namespaces

pytestmark = pytest.mark.real_defaults

#: The commands that this test cannot run, with the reasons. It runs all others.
NOT_RUN = {
    "make demo": "it installs from an index; .ci/run runs it",
    "source .venv/bin/activate": "the environment of the wheel is active instead",
    "uv tool install --python 3.14 git+URL": "it installs from an index; the wheel needs none",
    "uv venv --python 3.14": "the environment of the wheel is active instead",
    "uv pip install git+URL": "it installs from an index; the wheel needs none",
    "curl -s 127.0.0.1:17001/metrics": "other tests may have that port; tests/systems reads it",
    "sudo apt-get install prometheus grafana": "it changes the system; Grafana has a stand-in",
}

PAGES = ("install", "first-datacenter", "tutorial", "dashboards")

#: Programs that a page needs if one of its commands has the word.
NEEDS = {"observe": ("prometheus",), "etcd": ("etcd", "etcdctl")}


def parts() -> dict[str, list[Step]]:
    """Return the steps of each tutorial, and of each section of the README, which stands alone."""
    texts = {name: (ROOT / f"docs/start/{name}.md").read_text(encoding="utf-8") for name in PAGES}
    for section in (ROOT / "README.md").read_text(encoding="utf-8").split("\n## "):
        title = "-".join(re.findall(r"\w+", section.partition("\n")[0].lower()))
        texts[f"readme-{title}"] = section
    return {name: steps_of(text) for name, text in texts.items()}


def runnable(steps: list[Step]) -> list[Step]:
    return [it for it in steps if not (isinstance(it, Command) and it.words in NOT_RUN)]


def commands_of(steps: list[Step]) -> list[str]:
    return [step.words for step in steps if isinstance(step, Command)]


PARTS = parts()


@pytest.fixture(scope="module")
def environment(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return installed_wheel.install(tmp_path_factory.mktemp("wheel"))


@pytest.mark.live
@pytest.mark.timeout(900)  # a tutorial has many commands, and the first one builds the wheel
@pytest.mark.parametrize("part", [name for name, steps in PARTS.items() if runnable(steps)])
def test_a_reader_gets_what_the_page_says(part: str, environment: Path, tmp_path: Path) -> None:
    steps = runnable(PARTS[part])
    skip_without_programs(" ".join(commands_of(steps)))
    variables = variables_of(environment, tmp_path)
    with_grafana = path_with_grafana(tmp_path).partition(os.pathsep)[0]
    variables["PATH"] = f"{with_grafana}{os.pathsep}{variables['PATH']}"
    Reader(tmp_path, variables).follow(steps)


def skip_without_programs(commands: str) -> None:
    needed = (name for word, names in NEEDS.items() if word in commands for name in names)
    if missing := [name for name in needed if shutil.which(name) is None]:
        pytest.skip(f"not installed: {', '.join(missing)}")
    if "--run-programs" in commands:
        need_namespaces()


@pytest.mark.live
def test_readers_use_the_wheel_and_not_the_clone(environment: Path, tmp_path: Path) -> None:
    imports = "import cluster, fusion; print(cluster.__file__); print(fusion.__file__)"
    found = subprocess.check_output(
        ["bash", "-c", f"command -v fusion; python -c '{imports}'"],
        cwd=tmp_path,
        env=variables_of(environment, tmp_path),
        text=True,
    )
    packages = [packages_of(environment) / name / "__init__.py" for name in ("cluster", "fusion")]
    assert list(map(Path, found.splitlines())) == [environment / "bin" / "fusion", *packages]


@pytest.mark.live
def test_the_wheel_has_the_manual_and_the_examples(environment: Path) -> None:
    files = packages_of(environment) / "cluster" / "cli" / "manual" / "files"
    for folder in ("docs", "examples"):
        expected = {file.relative_to(ROOT) for file in (ROOT / folder).rglob("*.*")}
        there = {file.relative_to(files) for file in (files / folder).rglob("*.*")}
        assert {file for file in expected if "__pycache__" not in file.parts} == there
    assert (files / "README.md").is_file()


@pytest.mark.live
def test_the_wheel_has_the_data_files_of_the_packages(environment: Path) -> None:
    files = (file.relative_to(ROOT) for file in (ROOT / "cluster").rglob("*.*"))
    data = [file for file in files if file.suffix not in (".py", ".pyc", ".pyi", ".md", ".toml")]
    assert [str(file) for file in data if not (packages_of(environment) / file).exists()] == []


@pytest.mark.live
def test_the_wheel_has_the_definitions_of_the_services(environment: Path) -> None:
    packages, protos = packages_of(environment), ROOT / "protos"
    there = {file.relative_to(packages) for file in packages.rglob("*.proto")}
    assert there == {file.relative_to(protos) for file in protos.rglob("*.proto")}


def test_every_exception_is_still_on_a_page() -> None:
    assert set(NOT_RUN) <= {words for steps in PARTS.values() for words in commands_of(steps)}


def test_every_tutorial_is_run() -> None:
    pages = (ROOT / "docs" / "start").glob("*.md")
    tutorials = {page.stem for page in pages if page.read_text("utf-8").startswith("# Tutorial")}
    assert tutorials == set(PAGES) - {"install"}


@pytest.mark.parametrize(
    ("page", "problem"),
    [
        ("\n\n    false\n", "exited with 1"),
        ("\n\n    true    # exit code 1\n", "exited with 0"),
        ("\n\n    true    # until Ctrl-C\n", "has ended"),
        ("\n\n    echo down for 46s\n\n```text\ndown … 45s\n```\n", "did not print"),
        ("\n\n    echo 'a: 1' > a.yaml\n\n```yaml\na: 2\n```\n", "no file has"),
        ("\n\n    touch a.yaml\n\nIn `a.yaml`:\n```diff\n-a: 1\n+a: 2\n```\n", "a.yaml lacks"),
        ("```python\nraise SystemExit(3)\n```\n", "exited with"),
        ("```console\n$ true\n```\n", "cannot be checked"),
    ],
    ids=["fails", "succeeds", "ends", "output", "excerpt", "edit", "program", "unknown-block"],
)
def test_an_untrue_page_is_noticed(page: str, problem: str, tmp_path: Path) -> None:
    reader = Reader(tmp_path, os.environ)
    with pytest.raises((AssertionError, ValueError), match=problem):
        reader.follow(steps_of(page))
