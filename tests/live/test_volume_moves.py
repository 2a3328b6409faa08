"""A live datastore that is emptied while clients write, and a VM that restarts from the new one."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.launches.live_launch import becomes, brought_up

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

FILE = """
datacenter: emptied
heartbeat: {interval: 500ms, misses: 6}
storage:
  lease: 6s
  renewal: 1s
  arrays:
    - {name: san-1, datastores: [{name: gold, capacity: 1TiB}]}
    - {name: san-2, datastores: [{name: silver, capacity: 1TiB}]}
hosts: [{name: "cna-{}", count: 2, cores: 4, mhz: 2600, memory: 16GiB}]
vms:
  - {name: db, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 1s, volumes: [{size: 9GiB}, {size: 9GiB}]}
clients: [{vms: all, every: 20ms, time_limit: 1s}]
"""


def test_a_datastore_is_emptied_under_load(tmp_path: Path) -> None:
    (tmp_path / "emptied.yaml").write_text(FILE, encoding="utf-8")
    with brought_up(tmp_path, str(tmp_path / "emptied.yaml")) as up:
        becomes(up.vm_states, ["running"])
        assert "gold: evacuated in" in up.fusion("datastore", "evacuate", "gold").stdout
        volumes = up.told("volume", "list")["volumes"]
        assert [each["datastore"] for each in volumes] == ["silver", "silver"]
        refused = up.fusion("volume", "migrate", volumes[0]["id"], "gold")
        assert "is not accepting new volumes" in refused.stderr

        def host() -> str:
            return up.told("vm", "list")["vms"][0]["host"]

        lost = host()
        up.kill(lost)
        becomes(lambda: host() not in (lost, None) and up.vm_states() == ["running"], True)
        [client] = up.told("client", "list", "--verify")["clients"]
        assert client["answered"] > 0
        assert client["lost"] == 0
