"""Limits, their audit and swap files in a live datacenter, by the commands of an operator."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.launches.live_launch import becomes, brought_up

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

SECOND = "vol-00000001-1"
FILE = """
datacenter: limited
heartbeat: {interval: 500ms, misses: 6}
clusters: [{name: office, memory_overcommit: true}]
storage: {lease: 6s, renewal: 1s}
hosts:
  - {name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}
vms:
  - {name: db, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 1s, volumes: [{size: 1GiB}, {size: 1GiB}]}
"""


def test_a_limit_holds_after_a_migration_and_its_loss(tmp_path: Path) -> None:
    file = tmp_path / "limited.yaml"
    file.write_text(FILE, encoding="utf-8")
    with brought_up(tmp_path, str(file)) as up:

        def second() -> Any:
            return up.told("volume", "list")["volumes"][1]

        def swap_bytes() -> Any:
            return up.told("datastore", "list")["datastores"][0]["swap_bytes"]

        up.told("volume", "load", SECOND, "--iops", "1600")
        becomes(lambda: second()["load"]["served_iops"], 1600.0)
        up.told("volume", "limit", SECOND, "--read-iops", "500", "--write-iops", "500")
        up.told("vm", "migrate", "db")
        becomes(lambda: second()["load"]["served_iops"], 1000.0)
        assert second()["limits"]["read_iops"] == 500.0 and swap_bytes() == 1 << 30
        assert "500 reads/s, 500 writes/s" in up.fusion("volume", "list", COLUMNS="160").stdout

        up.told("chaos", "inject", "lost_limits", up.told("vm", "list")["vms"][0]["host"])
        becomes(
            lambda: "restored the limits of volume" in up.fusion("events", COLUMNS="300").stdout,
            True,
        )
        becomes(lambda: second()["load"]["served_iops"], 1000.0)
        audit = up.fusion("volume", "audit")
        assert audit.stdout == "2 volumes compared with 1 array and 2 hosts: no differences.\n"
        up.told("vm", "stop", "db")
        becomes(swap_bytes, 0)
