"""Launches of exported states, which begin with states that no written file has."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster import Datacenter
from cluster.api.worlds import simulating
from cluster.files.datacenter.resolved import resolved_text
from fusion.fleet.fleet import Fleet
from fusion.hosts.changes import HostChange, with_changes
from tests.support.commands.exports import export, present_of
from tests.support.experiments.every_order import SMALL, VM


def test_each_state_of_hosts_and_vms_is_launched(tmp_path: Path) -> None:
    hosts = [SMALL["hosts"][0] | {"count": 7}]
    names = ("web", "paused", "stopped", "hibernated", "rebooting", "deleted")
    vms = [{"name": name, **VM, "initial_host": "h1"} for name in names]
    with Datacenter.simulate(SMALL | {"hosts": hosts, "vms": vms}) as dc:
        dc.vms["web"].migrate(dc.hosts.add("new", boot=20))
        dc.vms["paused"].pause()
        dc.vms["stopped"].stop()
        dc.vms["hibernated"].hibernate()
        dc.vms["deleted"].stop()
        dc.vms["deleted"].delete()
        for name in ("h2", "h3"):
            dc.hosts[name].enter_maintenance()
        dc.hosts["h3"].remove()
        dc.hosts["h4"].off()
        dc.hosts["h5"].crash()
        dc.fault("partition", "h6", planes=["management"])
        dc.run(15)
        dc.hosts["h7"].off()
        dc.hosts["h7"].on(wait=False)
        dc.vms["rebooting"].reboot(wait=False)
        dc.run(0.2)
        file = export(dc, tmp_path / "now.json")
    with Datacenter.simulate(file) as dc:
        assert dc.now < 20
        assert {host.name: host.state for host in dc.hosts} == {
            **dict.fromkeys(("h1", "h7", "new"), "normal"),
            **dict.fromkeys(("h4", "h5", "h6"), "powered-off"),
            "h2": "maintenance",
        }
        assert [vm.state for vm in dc.vms] == ["running", "paused", "stopped", "stopped", "running"]
        assert dc.vms["web"].host == "new"


def test_a_host_begins_on_standby_under_admission_control(tmp_path: Path) -> None:
    cluster = {"name": "main", "admission": {"policy": "percentage"}, "drs": {"interval": 5}}
    cluster["power_management"] = {"aggressiveness": 9}
    with Datacenter.simulate(SMALL | {"clusters": [cluster]}) as dc:
        dc.wait_until(lambda: any(it.standby for it in dc.hosts), every=10, timeout="1h")
        dc.run(10)
        standby = [host.standby for host in dc.hosts]
        files = export(dc, tmp_path / "now.json"), dc.save_state(tmp_path / "state")
    for file in files:
        with Datacenter.simulate(file) as dc:
            assert [host.standby for host in dc.hosts] == standby


def test_the_history_of_hosts_in_an_older_export_revives_none(tmp_path: Path) -> None:
    with Datacenter.simulate(SMALL) as dc:
        grown = with_changes(
            present_of(dc).settled, [HostChange("h4", False, "h1", "default", "r")]
        )
    hosts = tuple(replace(host, start=host.name != "h3") for host in grown.hosts)
    (tmp_path / "old.json").write_text(resolved_text(replace(grown, hosts=hosts)))
    with Datacenter.simulate(tmp_path / "old.json") as dc:
        assert [host.state for host in dc.hosts] == ["normal", "normal", "powered-off", "normal"]


def test_a_launch_warns_when_it_reaches_its_time_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(simulating, "_DONE_WITHIN_S", 10.0)
    start = Fleet.start  # a launch that is slow, since its guests boot
    monkeypatch.setattr(Fleet, "start", lambda *arguments, **_: start(*arguments, skips_boot=False))

    def launch(boot_s: float) -> None:
        with Datacenter.simulate(SMALL | {"vms": [{"name": "web", **VM, "boot": boot_s}]}):
            pass

    launch(7)
    with pytest.warns(
        RuntimeWarning, match="timed out after 10 ?s: only 0 of 1 VMs are running"
    ) as warned:
        launch(13)
    assert warned[0].filename == __file__
