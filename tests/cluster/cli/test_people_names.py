"""Commands take and show hosts without their domain, and programs get full names."""

import json
from collections.abc import Iterator

import pytest

from cluster import Datacenter
from cluster.cli.terminal.text import width_of, wrapped
from tests.support.people import DECOMPOSED, PEOPLE, write_yaml

HOST_CELLS = ("HOST", "esx-01", "esx-01")

EXPERIMENT = {
    "question": "What happens?",
    "datacenter": "dc.yaml",
    "duration": "1m",
    "faults": [{"kind": "host_crash", "targets": "esx-01", "at": "5s", "lasts": "40s"}],
    "orders": [
        {"at": "1s", "do": "vm migrate 数据库-02 --to esx-03"},
        {"at": "50s", "enter_maintenance": "esx-04"},
    ],
    "expectations": ["service_lost_s of 财务系统 <= 1m", f"longest_gap_s of {DECOMPOSED} >= 1s"],
}


@pytest.fixture
def file(tmp_path) -> str:
    return write_yaml(tmp_path / "dc.yaml", PEOPLE)


@pytest.fixture
def running(tmp_path, monkeypatch) -> Iterator[Datacenter]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    with Datacenter.simulate(PEOPLE, speed=20) as dc:
        dc.serve_commands()
        yield dc


def test_an_experiment_shows_short_names_and_records_full_ones(tmp_path, file, fusion):
    question, out = write_yaml(tmp_path / "q.yaml", EXPERIMENT), tmp_path / "out"
    said = fusion("chaos", "run", question, "--report", str(out), "--junit", str(out / "j.xml"))
    assert said.code == 0, said
    for view in (said.out, (out / "report.html").read_text(encoding="utf-8")):
        assert "host_crash on esx-01" in view
        assert "数据库-01" in view
        assert "example.org" not in view
    report = json.loads((out / "report.json").read_text(encoding="utf-8"))
    assert report["experiment"]["faults"][0]["targets"]["names"] == ["esx-01.example.org"]
    assert "esx-01.example.org" in (out / "j.xml").read_text(encoding="utf-8")


def test_the_page_of_a_study_is_short_also_with_json(tmp_path, file, fusion):
    losses = ("--lose", "host:esx-01", "--lose", "datastore:ssd.esx-03")
    assert "example.org" not in fusion("study", file, *losses).out
    said = fusion("study", file, *losses, "--json", "--report", str(tmp_path / "out"))
    assert "host esx-01.example.org" in said.out
    page = (tmp_path / "out" / "report.html").read_text(encoding="utf-8")
    assert "host esx-01" in page
    assert "example.org" not in page


def test_views_keep_domains_that_differ(tmp_path, fusion):
    hosts = [*PEOPLE["hosts"], {"name": "esx-04.example.com", "cores": 16, "memory": "64GiB"}]
    file = write_yaml(tmp_path / "dc.yaml", PEOPLE | {"hosts": hosts})
    assert "esx-01.example.org" in fusion("study", file, "--lose", "host:esx-01").out
    refused = fusion("study", file, "--lose", "host:esx-04")
    assert (refused.code, "esx-04 matches several hosts" in refused.err) == (2, True)


@pytest.mark.usefixtures("running")
def test_commands_on_a_running_datacenter(fusion):
    table = fusion("vm", "list", "--host", "esx-01").out.splitlines()
    assert [line.split()[1] for line in table] == ["NAME", "数据库-01", "Müller"]
    assert (
        len({width_of(line[: line.index(at)]) for line, at in zip(table, HOST_CELLS, strict=True)})
        == 1
    )
    for words in (
        ("status",),
        ("datastore", "list"),
        ("vm", "show", DECOMPOSED),
        ("host", "black-box", "esx-02"),
        ("net", "firewall", "add", "esx-0[12]", "refuse migration from esx-03"),
        ("host", "maintenance", "roll", "esx-04", "--dry-run"),
        ("host", "crash", "esx-02"),
    ):
        said = fusion(*words)
        assert (said.code, "esx-0" in said.out, "example" in said.out) == (0, True, False), said
    refused = fusion("vm", "migrate", "数据库-01", "--to", "esx-01")
    assert (refused.code, "esx-01" in refused.err, "example" in refused.err) == (2, True, False)
    shown = json.loads(fusion("host", "show", "esx-01", "--json").out)
    assert shown["name"] == "esx-01.example.org"


def test_lines_are_broken_by_their_width_on_the_terminal():
    assert list(wrapped("数据库 数据库 数据库", "是 ", width=16)) == [
        "是 数据库 数据库",
        "   数据库",
    ]
    assert list(wrapped("数据库 数据库", "是 ", width=15)) == ["是 数据库", "   数据库"]
