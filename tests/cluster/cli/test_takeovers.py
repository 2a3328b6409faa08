"""Fault tolerance in ``vm show``, ``host show``, ``failover list`` and the library."""

import re

import pytest

from cluster import Datacenter
from cluster.roles.vrm.inventory import takeover_log

VM = {"vcpus": 1, "memory": "1GiB", "boot": "2s"}
FILE = {
    "datacenter": "small",
    "hosts": [{"name": "h{}", "count": 3, "cores": 8, "memory": "64GiB"}],
    "vms": [
        {"name": "pay", "initial_host": "h1", **VM},
        {"name": "web", "initial_host": "h2", **VM},
    ],
    "clients": [{"vms": "all", "every": "1s"}],
}


@pytest.fixture
def dc(tmp_path, monkeypatch):
    """``pay`` runs on h1 with a standby on h3, and ``web`` runs on h2."""
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "80")
    with Datacenter.simulate(FILE, seed=1) as dc:
        dc.vms["pay"].protect("h3")
        dc.run(2)
        dc.time.pause()
        dc.serve_commands()
        yield dc


def messages(dc, kind):
    return [event.message for event in dc.events if event.kind == kind]


def test_a_vm_shows_its_standby_checkpoints_and_heartbeat(dc, fusion):
    shown = fusion("vm", "show", "pay").out
    assert re.search(r"\nFT +protected by a standby on h3\n", shown)
    assert re.search(r"\nFT checkpoints +every 50ms .*; [1-9]\d* sent\n", shown)
    assert re.search(r"\nFT heartbeat +\S+ ago; takeover after 500ms without a heartbeat\n", shown)
    (pair,) = fusion("ft", "list", "--json").document["pairs"]
    assert 0 <= pair["heartbeat_age_s"] < pair["settings"]["timeout_s"]
    assert fusion("vm", "show", "pay", "--json").document["ft_pair"] == pair
    assert dc.vms["pay"].show().ft_pair.standby == "h3"

    assert re.search(
        r"\nFT +off; turn it on with 'fusion vm protect web'", fusion("vm", "show", "web").out
    )
    assert dc.vms["web"].show().ft_pair is None


def test_an_isolated_primary_is_unprotected_once_its_standby_dies(dc):
    cut = dc.fault("partition", "h1", planes=["management"])
    dc.run(10)
    dc.hosts["h3"].crash()
    dc.run(20)
    pair = dc.vms["pay"].show().ft_pair
    assert (pair.state, pair.standby) == ("unprotected", None)
    assert dc.hosts["h3"].details().ft_standbys == []
    assert len(messages(dc, "vm.unprotected")) == 1
    cut.heal()
    dc.run(20)
    assert dc.vms["pay"].show().ft_pair.standby == "h2"


def test_a_restarted_vrm_learns_that_an_isolated_primary_is_protected(dc):
    dc.fault("partition", "h1", planes=["management"])
    dc.run(10)
    with dc.fault("vrm_crash"):
        dc.run(3)
    dc.run(20)
    pair = dc.vms["pay"].show().ft_pair
    assert (pair.state, pair.standby) == ("protected", "h3")


def test_an_unprotected_vm_shows_why(dc, fusion):
    dc.vms["pay"].stop()
    dc.run(2)
    shown = fusion("vm", "show", "pay").out
    assert re.search(r"\nFT +unprotected: it is stopped\n", shown)
    assert re.search(r"\nFT heartbeat +none;", shown)


def test_the_heartbeat_is_unknown_while_the_primary_is_not_responding(dc):
    dc.vms["pay"].unprotect()
    dc.vms["pay"].protect("h3", timeout="10s")
    dc.run(2)
    dc.hosts["h1"].crash()
    dc.run(4)
    pair = dc.vms["pay"].ft_pair
    assert (pair.state, pair.heartbeat_age_s) == ("protected", None)


def test_a_host_shows_its_primaries_and_standbys(dc, fusion):
    assert re.search(r"FT primaries +pay: .* standby on h3\n", fusion("host", "show", "h1").out)
    assert re.search(
        r"FT standbys +pay: primary on h1, in sync\n", fusion("host", "show", "h3").out
    )
    assert "FT" not in fusion("host", "show", "h2").out
    pairs = fusion("ft", "list", "--json").document["pairs"]
    shown = fusion("host", "show", "h3", "--json").document
    assert (shown["ft_primaries"], shown["ft_standbys"]) == ([], pairs)
    assert [pair.vm_name for pair in dc.hosts["h1"].details().ft_primaries] == ["pay"]


def test_a_takeover_is_listed_and_is_no_ha_restart(dc, fusion):
    crashed_s = dc.now
    dc.hosts["h1"].crash()
    dc.run(20)

    (takeover,) = dc.takeovers
    assert (takeover.vm_name, takeover.from_host, takeover.to_host) == ("pay", "h1", "h3")
    assert takeover.cause == "no-heartbeat"
    assert takeover.at_s - takeover.paused_s <= crashed_s + 0.01 < takeover.at_s
    assert 0.5 <= takeover.paused_s < 1
    assert not dc.failovers
    listed = fusion("failover", "list", "--json").document
    assert listed == {"failovers": [], "takeovers": [takeover.to_dict()]}
    text = fusion("failover", "list").out
    assert re.search(r"pay +h1 +h3 +no-heartbeat +\S+ +\d+ms\n", text)
    assert "There have been no HA restarts.\nh1 is dead" in text
    assert "no failovers" not in text
    assert messages(dc, "vm.taken-over") == [
        "VM pay (i-00000001) failed over from h1 to its standby on h3 because h1 stopped responding"
    ]


def test_takeovers_and_restarts_have_their_own_tables(dc, fusion):
    dc.vms["web"].migrate("h1")
    dc.hosts["h1"].crash()
    dc.run(25)
    takeovers, restarts = fusion("failover", "list").out.split("\nHA restarts: ")
    assert ("pay" in takeovers, "web" in takeovers) == (True, False)
    assert ("pay" in restarts, "web" in restarts) == (False, True)


def test_an_empty_list_tells_a_dead_host_from_one_that_is_not_responding(dc, fusion):
    assert fusion("failover", "list").out == "There have been no failovers.\n"
    dc.hosts["h3"].crash()
    dc.run(3)
    assert "no failovers yet.\nh3 is not responding" in fusion("failover", "list").out
    dc.run(20)
    assert "There have been no failovers.\nh3 is dead" in fusion("failover", "list").out
    assert messages(dc, "vm.unprotected")[0].endswith("has no standby: host h3 isn't responding")


def test_a_primary_without_storage_hands_its_vm_over(dc):
    dc.fault("partition", "h1", planes="storage")
    dc.wait_until(lambda: dc.takeovers, timeout=60)
    assert [(it.cause, it.to_host) for it in dc.takeovers] == [("storage-less", "h3")]


def test_a_takeover_without_the_vrm_is_recorded_with_its_own_time(dc):
    with dc.fault("vrm_crash"):
        crashed_s = dc.now
        dc.fault("host_crash", "h1")
        dc.run(10)
    dc.run(15)
    (takeover,) = dc.takeovers
    assert takeover.cause == "no-heartbeat"
    assert crashed_s < takeover.at_s < crashed_s + 2


def test_takeovers_outlast_the_vrm_a_resume_and_their_vm(dc, tmp_path):
    pay = dc.vms["pay"]
    pay.switch()
    before = [takeover.to_dict() for takeover in dc.takeovers]
    assert [takeover["cause"] for takeover in before] == ["planned"]
    pay.stop()
    pay.delete()
    with dc.fault("vrm_crash"):
        dc.run(2)
    dc.run(10)
    dc.save_state(tmp_path / "state")
    with Datacenter.simulate(tmp_path / "state") as resumed:
        assert [takeover.to_dict() for takeover in resumed.takeovers] == before


def test_only_the_latest_takeovers_are_kept(dc, monkeypatch):
    monkeypatch.setattr(takeover_log, "KEPT", 2)
    pay = dc.vms["pay"]
    for kept in ([1], [1, 2], [2, 3]):
        dc.wait_until(lambda: pay.ft_pair.state == "protected")
        pay.switch()
        assert [takeover.number for takeover in dc.takeovers] == kept
