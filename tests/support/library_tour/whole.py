"""All tours of ``FILE``, one after another."""

from __future__ import annotations

from pathlib import Path

from cluster import Datacenter
from tests.support.library_tour import (
    accounts,
    faults,
    hosts,
    networks,
    programs,
    serving,
    storage,
    vms,
)


def tour(dc: Datacenter, record: Path) -> dict[str, list[object]]:
    """Return their outcomes, and write the run to the folder ``record``."""
    seen = {
        "vms": vms.tour(dc),
        "storage": storage.tour(dc),
        "hosts": hosts.tour(dc),
        "networks": networks.tour(dc),
        "faults": faults.tour(dc),
        "accounts": accounts.tour(dc),
        "programs": programs.tour(dc),
        "rest": _rest(dc),
        "serving": serving.tour(dc),
    }
    dc.write_run(record)
    return seen


def _rest(dc: Datacenter) -> list[object]:
    began_s = dc.now
    dc.run("1s")
    dc.alarms.threshold("cluster.memory-usage", warning=0.5, offset=0)
    dc.wait_until(lambda: "cluster.memory-usage" in dc.alarms)
    alarm = dc.alarms["cluster.memory-usage"]
    alarm.acknowledge()
    alarm.clear()
    dc.alarms.threshold("cluster.memory-usage", warning="none")
    return [
        dc.seed,
        dc.world in ("live", "simulated"),
        dc.now >= began_s + 1,
        alarm.object_class,
        [row["name"] for row in dc.hosts.to_dicts()],
        [row["name"] for row in dc.vms.to_dicts()],
        sorted(dc.events.to_dicts()[0]),
    ]
