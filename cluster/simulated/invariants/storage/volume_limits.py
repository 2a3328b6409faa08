"""Invariant for limits of volumes: loads keep them, and hosts have the stored ones."""

from __future__ import annotations

from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.settings.disk_loads import most_operations_s
from fusion.spec import Datacenter
from fusion.storage.volume_audit import on_host
from fusion.vms.states import VmState, vm_id


class LimitsHold(Invariant):
    """Once all has settled, hosts have the stored volumes, and no load exceeds its limits."""

    name = "volumes stay within their limits"

    def applies(self, datacenter: Datacenter) -> bool:
        return bool(datacenter.arrays)

    def finish(self, scene: Scene, report: Report) -> None:
        if scene.facts is None or not scene.settled:
            return
        served = _served(scene)
        for vm in scene.facts.vms():
            runs = vm.state is VmState.RUNNING and not vm.under_way
            agent = scene.world.agent(vm.host) if vm.host and runs else None
            copy = agent.copies.get(vm.host, vm.number) if agent is not None else None
            name = vm_id(vm.number)
            if copy is None:
                continue
            for found in on_host(vm.number, vm.spec.volumes, copy.volumes):
                text = f"{found.aspect} of {found.volume} on {vm.host}: {found.found}"
                report(name, text=f"{text}, not {found.stored}")
            for index, volume, load in vm.spec.disk_loads():
                most = max(most_operations_s(each, volume.qos) for each in (load.works, load.boots))
                if served.get((vm.host, vm.number, index), 0.0) > most * (1 + 1e-9):
                    report(name, text=f"volume {index} of {name} gets more than its limits")


def _served(scene: Scene) -> dict[tuple[str, int, int], float]:
    """Return the operations per second by host, VM number and index of the volume."""
    found: dict[tuple[str, int, int], float] = {}
    for agent in dict.fromkeys(agent for _, agent in scene.agents()):
        use, names = agent.disk_use(), agent.view.hosts.names
        hosts = (names[row] for row in use.host_row.tolist())
        keys = zip(hosts, use.vm_number.tolist(), use.volume.tolist(), strict=True)
        found.update(zip(keys, use.served.tolist(), strict=True))
    return found
