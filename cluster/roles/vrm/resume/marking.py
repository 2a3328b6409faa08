"""Changes of the VRM's store before a resume, while no role runs."""

from __future__ import annotations

from collections.abc import Mapping

from cluster.roles.vrm.inventory.history import UNDER_WAY
from cluster.roles.vrm.networks import host_sync, port_mistakes
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.store import VrmStore


def mark_resume(
    store: VrmStore, incarnations: Mapping[str, int], severity: Severity, message: str
) -> dict[str, int]:
    """Record that all hosts have ended, and the event that the VRM emits about it.

    ``incarnations`` are the last ones of power control. Returns the last of each host that either
    party has. VMs that an interrupted resume has yet to start are part of this one.
    """
    last = {
        name: max(incarnation, incarnations.get(name, 0))
        for name, incarnation in store.read("SELECT name, incarnation FROM hosts")
    }
    with store.transaction():
        store.write_many(
            "UPDATE hosts SET incarnation = ?, ended = ?, address = '', metrics_url = '', pid = 0 "
            "WHERE name = ?",
            [(number, number, name) for name, number in last.items()],
        )
        store.write("UPDATE vms SET cpu_unsure = 0")  # no host has other settings
        store.write("DELETE FROM network_changes WHERE kind = ?", (port_mistakes.KIND,))  # faults
        store.write("DELETE FROM network_changes WHERE kind = ?", (host_sync.KIND,))  # all boot
        # Failovers that were under way continue, and look for a host again.
        store.write(
            "UPDATE vms SET last_host = host, host = '' WHERE host != '' AND number IN "
            "(SELECT vm_number FROM failovers WHERE outcome = ?)",
            (UNDER_WAY,),
        )
        store.write(
            "INSERT OR IGNORE INTO resumed_vms (vm_number) SELECT number FROM vms WHERE host != ''"
        )
        store.write(
            "UPDATE resumed_vms SET started = 0, paused = paused OR vm_number IN "
            "(SELECT number FROM vms WHERE paused)"
        )
        store.write(
            "DELETE FROM resumed_vms WHERE vm_number NOT IN (SELECT number FROM vms) "
            "OR vm_number IN (SELECT vm_number FROM failovers WHERE outcome = ?)",
            (UNDER_WAY,),
        )
        store.write("INSERT INTO resume_events VALUES (?, ?)", (severity, message))
    return last
