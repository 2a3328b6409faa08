"""The checks that keep all differences between systems in one layer find planted ones."""

import shutil
import subprocess
from pathlib import Path

import pytest
from grimp import ImportGraph

from scripts.check_systems import linux_only, portable_errors, questions_in
from scripts.system_contract import SystemModules

ROOT = Path(__file__).parents[1]


@pytest.mark.parametrize(
    "line",
    [
        'if sys.platform == "linux":',
        'is_unix = os.name == "posix"',
        'if platform.system() == "Darwin":',
        'if hasattr(os, "fork"):',
        'text = Path(f"/proc/{pid}/stat").read_text()',
    ],
)
def test_only_the_layer_and_the_parts_for_linux_may_ask_for_the_system(line):
    assert list(questions_in("cluster/cli/up.py", f"\n{line}")) == [
        "cluster/cli/up.py:2: only cluster.system may ask for the system"
    ]
    assert list(questions_in("cluster/system/files.py", line)) == []
    assert list(questions_in("cluster/programs/init/mounts.py", line)) == []


def test_missing_functions_count_outside_the_parts_for_linux():
    files = ("programs/kernel", "programs_of_users", "system/files", "live/run/netns")
    report = [f'cluster/{file}.py:3: error: Module has no attribute "fork"' for file in files]
    assert portable_errors("\n".join(report)) == report[1:3]


def test_the_contract_finds_a_module_of_one_system():
    graph = ImportGraph()
    for importer in ("cluster.system", *linux_only(), "cluster.cli.up"):
        graph.add_import(importer=importer, imported="fcntl")
    contract = SystemModules("planted", {}, {"modules": ["fcntl", "msvcrt"]})
    (problem,) = contract.check(graph, verbose=False).metadata["problems"]
    assert problem.startswith("cluster.cli.up -> fcntl")


def test_git_for_windows_changes_no_line_ends(tmp_path):
    shutil.copy(ROOT / ".gitattributes", tmp_path)
    files = [tmp_path / name for name in ("run", "script.sh", "state.json", "Makefile")]
    for file in files:
        file.write_bytes(b"one\ntwo\n")

    def git(*words):
        subprocess.run(["git", "-c", "core.autocrlf=true", *words], cwd=tmp_path, check=True)

    git("init", "--quiet")
    git("add", ".")
    for file in files:
        file.unlink()
    git("checkout-index", "--all")
    assert {file.read_bytes() for file in files} == {b"one\ntwo\n"}
