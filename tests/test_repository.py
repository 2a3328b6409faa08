"""Rules for the repository as a whole that neither the linter nor the import contracts check."""

import ast
import json
import re
from graphlib import TopologicalSorter
from pathlib import Path

import grimp
import pytest
import yaml

ROOT = Path(__file__).parents[1]
SOURCE = ("cluster", "fusion", "fusion_gym")
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), ROOT / "tests/support/README.md"])

#: Names that only look like paths.
NO_PATHS = {
    "policies.md": "Placement-v",
}

_TOP = "|".join((*SOURCE, "tests", "scripts", "protos", "helm", "docs", "examples", r"\.ci"))
_PATH = re.compile(rf"(?<![\w./~-])(?:{_TOP})/[\w./-]*[\w/](?![\w*{{<])")
_SHORT_PATH = re.compile(r"`((?:[\w.]+/)*\w+\.(?:py|js|proto|sh))`")


def has_a_paragraph(source):
    _, _, paragraph = (ast.get_docstring(ast.parse(source)) or "").partition("\n\n")
    return len(paragraph.split()) >= 20


def test_each_package_says_why_it_exists():
    files = [file for package in SOURCE for file in (ROOT / package).rglob("__init__.py")]
    assert len(files) > 100
    assert [
        str(file.relative_to(ROOT))
        for file in files
        if not has_a_paragraph(file.read_text(encoding="utf-8"))
    ] == []


@pytest.mark.parametrize("source", ["", '"""Hosts."""', '"""Hosts.\n\nThey run VMs.\n"""'])
def test_a_title_is_no_paragraph(source):
    assert not has_a_paragraph(source)


@pytest.fixture(scope="module")
def paths():
    tops = (*SOURCE, "tests", "scripts", "protos", "helm", "examples")
    found = (file for top in tops for file in (ROOT / top).rglob("*.*") if file.suffix != ".pyc")
    return [f"/{file.relative_to(ROOT)}" for file in (*found, *ROOT.glob("*.py"))]


def missing_paths(text, paths):
    """Return the paths in ``text`` that do not exist; short ones have to end some path."""
    whole = [path for path in _PATH.findall(text) if not (ROOT / path).exists()]
    short = _SHORT_PATH.findall(text)
    return whole + [end for end in short if not any(path.endswith(f"/{end}") for path in paths)]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_paths_in_documents_exist(page, paths):
    missing = missing_paths(page.read_text(encoding="utf-8"), paths)
    assert [path for path in missing if not re.search(NO_PATHS.get(page.name, "^$"), path)] == []


def test_a_wrong_path_is_found(paths):
    text = "See `cluster/vrm/wiring.py`, [this](fusion/spec.py), `agenda.py` and `vrm/wiring.py`."
    assert set(missing_paths(text, paths)) == {"cluster/vrm/wiring.py", "agenda.py"}


def test_paths_in_the_source_exist():
    patterns = ("cluster/**/*.py", "fusion*/**/*.py", "protos/**/*.proto", "scripts/*.*")
    missing = [
        f"{file.relative_to(ROOT)}: {path}"
        for pattern in patterns
        for file in ROOT.glob(pattern)
        for path in _PATH.findall(file.read_text(encoding="utf-8"))
        if path.endswith((".py", ".md"))
        and "rpc/v1" not in str(file)
        and not (ROOT / path).exists()
    ]
    assert missing == []


def test_no_modules_import_each_other_at_run_time():
    graph = grimp.build_graph(*SOURCE, exclude_type_checking_imports=True, cache_dir=None)
    imports = {each: graph.find_modules_directly_imported_by(each) for each in graph.modules}
    assert len(list(TopologicalSorter(imports).static_order())) == len(imports)  # or CycleError


def test_all_folders_and_modules_of_the_support_are_in_their_list():
    support = ROOT / "tests/support"
    listed = set(re.findall(r"`([\w./]+)`", (support / "README.md").read_text("utf-8")))
    folders = {f"{file.parent.name}/" for file in support.glob("*/__init__.py")}
    modules = {file.name for file in support.glob("[!_]*.py") if not file.name.startswith("test_")}
    assert sorted((folders | modules) - listed) == []


def parts_of_the_workflow():
    """Return the parts of ``.ci/run`` that the workflow runs each night, and for each change."""
    workflow = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text(encoding="utf-8"))
    matrix = workflow["jobs"]["part"]["strategy"]["matrix"]["part"]
    nightly_jobs, change_jobs = map(json.loads, re.findall(r"'(\[.*?\])'", matrix, re.DOTALL))
    return " ".join(nightly_jobs).split(), " ".join(change_jobs).split()


def test_the_workflow_has_all_parts_of_the_ci_script():
    each_night, each_change = parts_of_the_workflow()
    (parts,) = re.findall(r"=~ \^\((.*)\)\$", (ROOT / ".ci/run").read_text(encoding="utf-8"))
    assert {*each_night, *each_change} == set(parts.split("|"))


def files_marked_as_generated():
    """Return the files that each pattern in ``.gitattributes`` matches."""
    text = (ROOT / ".gitattributes").read_text(encoding="utf-8")
    patterns = re.findall(r"^/?(\S+) linguist-generated$", text, re.MULTILINE)
    return {pattern: set(ROOT.glob(pattern)) for pattern in patterns}


def test_each_pattern_of_generated_files_matches_a_file():
    marked = files_marked_as_generated()
    assert marked
    assert [pattern for pattern, files in marked.items() if not files] == []


def test_exactly_the_generated_pages_are_marked_as_generated():
    marked = set().union(*files_marked_as_generated().values())
    generated = {page for page in PAGES if page.read_text(encoding="utf-8").startswith("<!--")}
    assert marked.intersection(PAGES) == generated
