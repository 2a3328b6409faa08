"""Imports, records, the library and the digests of simulations."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cluster.files.importers.exports import HOSTS, VMS
from tests.cluster.files.importers.workbooks import write_workbook
from tests.support.systems import digests
from tests.systems.estates import TINY

pytestmark = pytest.mark.live

ROOT = Path(__file__).parents[2]


def test_an_export_of_rvtools_leads_to_a_report(laptop):
    tables = {"vHost": HOSTS, "vInfo": VMS}
    rows = {name: [line.split(",") for line in text.splitlines()] for name, text in tables.items()}
    write_workbook(laptop.folder / "RVTools é.xlsx", rows)
    laptop.fusion("import", "RVTools é.xlsx", "my estate.yaml")
    assert b"\r" not in (laptop.folder / "my estate.yaml").read_bytes()
    laptop.write(
        "dies.yaml",
        "question: Does a VM return?\ndatacenter: my estate.yaml\nduration: 5m\n"
        "faults: [{kind: host_crash, at: 10s, lasts: 1m, targets: {count: 1}}]\n"
        "expectations: [rto_s <= 4m]\n",
    )
    laptop.fusion("chaos", "run", laptop.folder / "dies.yaml", "--report", "the report")
    report = json.loads((laptop.folder / "the report" / "report.json").read_bytes())
    assert report["verdict"] == "pass"


def test_a_record_is_replayed_and_branched(laptop):
    laptop.write("tiny.yaml", TINY)
    digest = laptop.json("sim", "tiny.yaml", "--for", "1m", "--out", "run é")["digest"]
    assert digest in laptop.fusion("replay", "run é")
    branch = ("--until", "20s", "--then", "host_crash h1 for 20s")
    assert "host_crash h1" in laptop.fusion("replay", "run é", *branch)


def test_a_state_of_the_last_release_is_resumed(laptop):
    state = max((ROOT / "tests/released/data/states").iterdir())
    source = f"""
from cluster import Datacenter
with Datacenter.simulate({str(state)!a}) as dc:
    dc.run("1m")
    dc.check()
    print(dc.name)
"""
    assert laptop.python(source) == "varied\n"


def test_the_fixture_serves_commands_and_leaves_nothing(laptop):
    laptop.write("tiny.yaml", TINY)
    laptop.write(
        "test_mine.py",
        """
import pytest

@pytest.mark.datacenter("tiny.yaml")
@pytest.mark.parametrize("host", ["h1", "h2"])
def test_failover(datacenter, host):
    datacenter.serve_commands()
    datacenter.serve_rest()
    with datacenter.fault("host_crash", host):
        datacenter.wait_until(lambda: datacenter.vms["db"].host not in (host, None))
""",
    )
    assert "2 passed" in laptop.start("pytest", "-q", "test_mine.py").end()
    laptop.wait_until_nothing_runs()
    assert list(laptop.home.glob("*/*")) == []


def test_all_modules_that_are_not_for_linux_can_be_imported(laptop):
    source = f"""
import importlib, pkgutil, tomllib
import cluster
with open({str(ROOT / "pyproject.toml")!a}, "rb") as file:
    left_out = tomllib.load(file)["tool"]["fusion"]["linux_only"]
left_out += ["cluster.system.windows", "cluster.live.unused_libraries"]

def import_all(package):
    for module in pkgutil.iter_modules(package.__path__, package.__name__ + "."):
        if module.name not in left_out:
            imported = importlib.import_module(module.name)
            yield from import_all(imported) if module.ispkg else [imported]

print(len(list(import_all(cluster))))
"""
    assert int(laptop.python(source)) > 1000


@pytest.mark.parametrize("scenario", digests.SCENARIOS)
def test_a_simulation_has_the_digest_of_linux(laptop, scenario):
    file = os.environ.get("FUSION_TEST_DIGESTS")
    if file is None and "PYTHONPATH" not in laptop.variables:
        pytest.skip("FUSION_TEST_DIGESTS names no file with the digests of Linux")
    if file is None:
        command = [sys.executable, "-m", digests.__name__, scenario]
        of_linux = json.loads(subprocess.check_output(command, cwd=ROOT))
    else:
        of_linux = json.loads(Path(file).read_bytes())
    here = json.loads(laptop.start("python", digests.__file__, scenario).end())
    assert here[scenario] == of_linux[scenario]
