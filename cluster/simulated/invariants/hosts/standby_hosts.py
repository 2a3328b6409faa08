"""Invariant: power management switches off only hosts that are empty."""

from __future__ import annotations

from cluster.roles.vrm.api.inspection import InventorySnapshot
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.scene import NOWHERE
from fusion.settings.balancing import Automation
from fusion.vms.states import vm_id


class StandbyHosts(Invariant):
    """A host that goes on standby held no VM."""

    name = "only empty hosts go on standby"

    def __init__(self) -> None:
        self._standby: dict[str, None] = {}
        self._held: dict[int, list[int]] = {}  # by row of a host: its VMs before it went off

    def check(self, scene: Scene, report: Report) -> None:
        off = Automation.OFF
        if all(cluster.power.automation is off for cluster in scene.datacenter.clusters):
            return
        for process, before in scene.moved.items():
            for row in process.rows.tolist():
                if not scene.answers[row]:
                    self._held[row] = before.number[before.host_row == row].tolist()
        if scene.facts is None or scene.known is None or not scene.known_hosts_changed:
            return
        standby = {host.name: None for host in scene.facts.hosts() if host.standby}
        for name in standby:
            if name not in self._standby:
                self._check_host(name, scene, scene.known, report)
        self._standby = standby

    def _check_host(
        self, name: str, scene: Scene, known: InventorySnapshot, report: Report
    ) -> None:
        row = scene.names.index(name)
        lost = [vm for vm in self._held.get(row, ()) if known.vm_host_row[vm] in (NOWHERE, row)]
        if lost:
            text = f"host {name} went on standby with VM {vm_id(lost[0])} on it"
            report(name, vm_id(lost[0]), text=text)
