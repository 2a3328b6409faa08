"""A live launch packs its hosts, and nothing that is simulated from it has that packing."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from cluster import Datacenter
from tests.support.launches.live_launch import becomes, brought_up

pytestmark = [pytest.mark.live, pytest.mark.nightly]

FILE = {
    "datacenter": "estate",
    "hosts_per_actor": "auto",
    "hosts": [{"name": "h{}", "count": 18, "cores": 8, "memory": "32GiB"}],
    "vms": [{"name": "db", "vcpus": 1, "memory": "1GiB", "boot": "1s", "pinned_to": "h3"}],
}


def test_a_state_is_packed_only_while_it_runs_live(tmp_path: Path) -> None:
    with Datacenter.simulate(FILE) as dc:
        dc.save_state(tmp_path / "simulated")
    with brought_up(tmp_path, "", f"--resume={tmp_path / 'simulated'}", "--separate=h2") as up:
        addresses = up.state.addresses
        assert addresses["h1"] == addresses["h3"] != addresses["h2"]
        becomes(up.host_states, ["normal"] * 18)
        becomes(lambda: [vm["state"] for vm in up.told("vm", "list")["vms"]], ["running"])
        forecast = up.told("chaos", "inject", "host_hang", "h1", "--forecast")
        assert "in this launch, it also affects h3" in json.dumps(forecast)
        up.told("state", "save", "live")
        [state] = (tmp_path / "home").glob("**/live")
    with Datacenter.simulate(state) as dc:
        dc.fault("host_hang", "h1")
        dc.run(8)
        assert [host.name for host in dc.hosts if host.state != "normal"] == ["h1"]
        assert dc.vms["db"].state == "running"
