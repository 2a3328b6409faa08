"""``status``, ``service`` and ``failover list`` during and after a failover."""

import re

import pytest

from cluster import Datacenter
from tests.support.experiments.lab_experiments import LAB, WITH_PORT

SERVICES = [
    {"name": "shop", "needs": [{"all": "db"}], "objective": "99.9%"},
    {"name": "portal", "needs": [{"service": "shop"}]},
]


@pytest.fixture
def dc(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "100")
    with Datacenter.simulate(LAB | {"services": SERVICES}, seed=1) as dc:
        dc.time.pause()
        dc.serve_commands()
        dc.run(0.5)  # so that h1 is declared dead within the next 5 s
        dc.fault("host_crash", "h1")
        dc.run(5)
        yield dc


def test_each_command_says_what_is_awaited_and_until_when(dc, fusion):
    block = (
        r"down: shop for 5s, portal for 5s(; VM db)?\n"
        r" +now: fencing of h1 \(storage.lease\), about \ds left\n"
        r" +then: booting db, 5s, if a host has room\n"
    )
    for command in ("status", "service list", "failover list"):
        assert re.search(block, fusion(*command.split()).out), command
    status = fusion("status").out
    assert "\n  h1 is dead\n" in status
    assert re.search(r"h1 +faulty \(dead\)", status)
    assert "VMs: 1 down\n" in status
    assert status.count("error budget") == 1
    assert not re.search("PID|ADDRESS|Hidden|unknown", status)
    assert fusion("status", "--json").document["accounts"] == dc.status().to_dict()["accounts"]


def test_a_service_shows_where_its_seconds_went(dc, fusion):
    dc.run(15)

    shown = fusion("service", "show", "portal").out
    assert re.search(
        r"portal needs shop, which needs db\n +\ds  fencing of h1.*\n +\ds  booting db", shown
    )
    assert "Objective" not in shown
    document = fusion("service", "show", "shop", "--json").document
    assert document["accounts"] == [dc.services["shop"].account().to_dict()]
    assert document["accounts"][0]["lost_s"] == pytest.approx(document["lost_s"])
    assert fusion("status", "--json").document["accounts"] == []
    assert fusion("service", "show", "shpo").code == 2


def test_a_failover_leaves_out_downtime_from_before_it(tmp_path, monkeypatch, fusion):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "200")
    with Datacenter.simulate(LAB | WITH_PORT | {"services": SERVICES}, seed=1) as dc:
        dc.time.pause()
        dc.serve_commands()
        with dc.fault("closed_port", "db"):
            dc.run(30)
            dc.fault("host_crash", "h1")
            dc.run(2)
        dc.run(30)
        assert re.search(
            r"running +\ds fencing of h1, 5s booting db\n", fusion("failover", "list").out
        )
