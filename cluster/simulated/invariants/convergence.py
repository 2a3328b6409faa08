"""Invariant: once all faults have healed, everything settles as the VRM has it on record.

The check runs once, at the end of a run. It compares the records of the VRM (``facts``) with what
is really the case: the power of hosts, the pools, and the *views* in which agents publish their
hosts and VMs. A host *holds* a VM if the host is on and its view has the VM in a state that needs a
host.

Some hosts and VMs have a good reason not to be at rest: an automatic operation has begun lately, or
they wait for an operator or for storage. These are *excused*, and a violation that names one of
them is dropped. The checks of pools accept no excuse.

A host of a pool is *absent* while its copies do not count, because it has *departed* (it is silent,
or the VRM has taken it out) or because its disks were lost. An absent host is *missing* until its
data has been rebuilt. A *removed* host has left the pool for good. Each storage role has a *keeper*
with the state of its pools.
"""

from __future__ import annotations

import math
from dataclasses import replace

import numpy as np

from cluster.roles.vrm.api.inspection import TaskFact, VmFact, VrmInspection
from cluster.roles.vrm.inventory.image_orders import HIBERNATE, WAKE
from cluster.roles.vrm.inventory.records import Desired
from cluster.roles.vrm.sites.serving import START
from cluster.roles.vrm.vms.configuration import RECONFIGURE
from cluster.simulated.invariants.availability.fault_tolerance import check_pairs
from cluster.simulated.invariants.availability.vrm_pair import check_standby_vrm
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.networks.networks import check_networks
from cluster.simulated.invariants.settling import settling_s
from cluster.simulated.invariants.site_history import cannot_answer, copied_vms
from cluster.simulated.invariants.storage.array_pairs import check_standby_arrays
from cluster.simulated.invariants.storage.pools import unserved_vms
from fusion.fleet.view import FleetView
from fusion.hosts.states import HostState
from fusion.policy.availability.quorum import least_hosts
from fusion.programs.facts import GuestState
from fusion.settings.balancing import Automation
from fusion.settings.hibernation import NO_PLAN
from fusion.spec import CpuQos
from fusion.storage.pool_spec import Condition, Departure, PoolKind
from fusion.units import format_size
from fusion.vms.states import ON_HOST, TRANSIENT, VmState, vm_id

#: Kinds of tasks that balancing and power management begin.
BALANCING = ("vm.migrate", "host.power-on", "host.power-off")


class Convergence(Invariant):
    """Settled state of a datacenter.

    - Every task has ended, except for the start of a site group that waits for an operator.
    - Every host with power is normal or in maintenance mode, and none that is in use has departed
      from its pool.
    - Every VM has the state and the host that its agent reports, and every agent has the VRM's
      settings of its VMs.
    - No VM under high availability is stopped or frozen although it should run.
    - No migration is under way at either end, and no memory is reserved for VMs that do not arrive.
    - Every host has the present revision of the distributed switch, and the VRM's ports of its VMs.
    """

    name = "the datacenter converges"

    def finish(self, scene: Scene, report: Report) -> None:
        if not scene.settled:
            return
        if scene.facts is None or not scene.vrm_up:
            report(text="everything has healed, and there is no VRM")
            return
        excused = (
            _being_balanced(scene, scene.facts)
            | _following_own_plans(scene, scene.facts)
            | _without_quorum(scene, scene.facts)
            | _without_management(scene, scene.facts)
            | _without_volumes(scene)
            | _awaiting_rebuild(scene, scene.facts)
        )

        def report_unless_excused(*entities: str, text: str, at_s: float | None = None) -> None:
            if not any(entity in excused for entity in entities):
                report(*entities, text=text, at_s=at_s)

        _check_tasks(scene, scene.facts, report_unless_excused)
        _check_hosts(scene, scene.facts, report_unless_excused)
        _check_vms(scene, scene.facts, report_unless_excused)
        _check_migrations(scene, scene.facts, report_unless_excused)
        check_networks(scene, scene.facts, report_unless_excused)
        check_pairs(scene, scene.facts, report_unless_excused)
        # A lost volume excuses its VM, which would hide that the VM is still on a host.
        _check_pools(scene, scene.facts, report)
        check_standby_vrm(scene, report_unless_excused)
        check_standby_arrays(scene, report_unless_excused)


def _being_balanced(scene: Scene, facts: VrmInspection) -> dict[str, None]:
    """Return the VMs and hosts that balancing or power management has begun to move or to switch
    within the time to settle.
    """
    off = Automation.OFF
    if not any(each.drs or each.power.automation is not off for each in scene.datacenter.clusters):
        return {}
    since_s = scene.now_s - settling_s(scene.datacenter)
    found = {
        task.entity: None
        for task in facts.tasks()
        if task.kind in BALANCING and not task.ended and task.started_s > since_s
    }
    moving = [each for each in facts.migrations() if not each.ended and each.vm.id in found]
    hosts = [host for each in moving for host in (each.source, each.destination)]
    return found | {host.name: None for host in hosts if host is not None}


def _following_own_plans(scene: Scene, facts: VrmInspection) -> dict[str, None]:
    """Return the VMs that have begun to hibernate, wake or scale by their own settings within the
    time to settle, and their hosts.
    """
    since_s = scene.now_s - settling_s(scene.datacenter)
    begun = {
        (task.entity, task.kind)
        for task in facts.tasks()
        if not task.ended and task.started_s > since_s
    }
    found: dict[str, None] = {}
    for vm in facts.vms() if begun else ():
        kinds = [HIBERNATE, WAKE] if vm.spec.hibernation != NO_PLAN else []
        kinds += [RECONFIGURE] if vm.spec.auto_scale else []
        if any((vm_id(vm.number), kind) in begun for kind in kinds):
            found |= dict.fromkeys(filter(None, (vm_id(vm.number), vm.host)))
    return found


def _without_quorum(scene: Scene, facts: VrmInspection) -> dict[str, None]:
    """Return the hosts and VMs of clusters in which operators have left too few hosts on."""
    found: list[str] = []
    for cluster in scene.datacenter.clusters:
        hosts = [host.name for host in scene.datacenter.hosts if host.cluster == cluster.name]
        hosts_on = sum(scene.world.supply.requested[host] for host in hosts)
        if cluster.quorum is not None and hosts_on < least_hosts(cluster.quorum, len(hosts)):
            found += hosts
            found += [vm_id(vm.number) for vm in facts.vms() if vm.spec.cluster == cluster.name]
    return dict.fromkeys(found)


def _without_management(scene: Scene, facts: VrmInspection) -> dict[str, None]:
    """Return the VMs whose restarts wait for an operator to repair the VRM's own VMs."""
    manager = scene.datacenter.manager
    if not (manager.needed_for_ha and facts.management_down()):
        return {}
    waiting = (each.vm for each in facts.failovers() if not each.ended)
    return {vm.id: None for vm in waiting if vm.name not in manager.vms}


def _without_volumes(scene: Scene) -> dict[str, None]:
    """Return the VMs whose volumes are lost or blocked.

    A block lasts while operators keep hosts off, or while empty disks are filled.
    """
    vms = unserved_vms(scene.world, Condition.BLOCKED, Condition.LOST)
    return dict.fromkeys(map(vm_id, vms))


def _awaiting_rebuild(scene: Scene, facts: VrmInspection) -> dict[str, None]:
    """Return the hosts whose removal waits until a pool has rebuilt their data."""
    being_rebuilt: set[str] = set()
    for keeper in scene.world.storage.living_pools():
        for pool in keeper.pools.values():
            # With no stall or rebuild still to begin or end, a removal would wait forever.
            makes_progress = pool.next_change_s() < math.inf
            if makes_progress:
                being_rebuilt.update(pool.missing)
    being_removed = (
        task.entity for task in facts.tasks() if task.kind == "host.remove" and not task.ended
    )
    return dict.fromkeys(being_rebuilt.intersection(being_removed))


def _check_pools(scene: Scene, facts: VrmInspection, report: Report) -> None:
    """Report hosts in use that have not returned to their pools, and held VMs with lost volumes."""
    in_use = {host.name for host in facts.hosts() if host.state is HostState.NORMAL}
    working = {
        guest.vm
        for agent in scene.world.supply.living_agents()
        for guest in agent.guest_facts.now()
        if guest.state is GuestState.EXECUTING
    }
    for keeper in scene.world.storage.living_pools():
        for name, pool in keeper.pools.items():
            serving = in_use - {host for host, vm in pool.spec.controllers if vm not in working}
            for host, absence in pool.absences.items():
                has_departed = absence.departure is not Departure.NONE
                should_be_back = host in serving and not absence.removed
                if has_departed and should_be_back and pool.spec.kind is not PoolKind.LOCAL:
                    report(host, name, text=f"host {host} is in use, and absent from {name}")
    if lost := unserved_vms(scene.world, Condition.LOST):
        for vm in map(vm_id, sorted(lost.intersection(_held(scene)))):
            report(vm, text=f"VM {vm} has a lost volume, and is still on a host")


def _waits_for_operator(scene: Scene, task: TaskFact) -> bool:
    """Return whether ``task`` starts a site group, and cannot end until an operator cancels it.

    A site group is a set of VMs that fail over to the other site together. Its start waits until
    the VMs answer their clients, the senders of requests in the datacenter file.
    """
    starts_site_group = task.kind == START
    return starts_site_group and cannot_answer(scene, group=task.entity)


def _check_tasks(scene: Scene, facts: VrmInspection, report: Report) -> None:
    for task in facts.tasks():
        if not task.ended and not _waits_for_operator(scene, task):
            report(
                task.entity,
                text=f"task {task.id} ({task.kind}) is still {task.status}; it began at "
                f"{task.started_s:.3f} s, and all has healed since {scene.calm_since_s:.3f} s",
            )


def _check_hosts(scene: Scene, facts: VrmInspection, report: Report) -> None:
    usable = (HostState.NORMAL, HostState.MAINTENANCE)
    incarnations = scene.world.supply.incarnations
    # The VRM records a new host before the world installs it, so its list may be longer.
    installed = facts.hosts()[: len(scene.hosts)]
    for row, host in enumerate(installed):
        if scene.answers[row] and host.state not in usable:
            report(host.name, text=f"host {host.name} is up, and the VRM has it {host.state}")
        elif scene.answers[row] and host.incarnation != incarnations[host.name]:
            report(
                host.name,
                text=f"host {host.name} is incarnation {incarnations[host.name]}, and the VRM "
                f"has incarnation {host.incarnation}",
            )
        elif not scene.answers[row] and host.state in usable:
            report(host.name, text=f"host {host.name} is down, and the VRM has it {host.state}")


def _check_vms(scene: Scene, facts: VrmInspection, report: Report) -> None:
    held = _held(scene)
    copies = copied_vms(scene)
    for vm in facts.vms():
        if vm.number in copies and vm.state is VmState.CREATING:
            continue  # it holds the copy of a VM of the other site
        identity = vm_id(vm.number)
        actual = held.get(vm.number)
        if vm.state is VmState.UNKNOWN and not _answers(scene, vm.host):
            continue  # its host has no power
        if vm.under_way or vm.state in TRANSIENT or vm.state is VmState.UNKNOWN:
            what = f"it is {vm.state}" + (" by an operation" if vm.under_way else "")
            report(identity, text=f"VM {identity} has not come to rest: {what}")
        elif actual is None:
            if vm.state in ON_HOST:
                text = f"the VRM has VM {identity} {vm.state} on {vm.host}, and no host holds it"
                report(identity, vm.host, text=text)
        elif (actual.host, actual.state) != (vm.host, vm.state):
            report(
                identity,
                actual.host,
                text=f"VM {identity} is {actual.state} on {actual.host}; for the VRM it is "
                f"{vm.state} on {vm.host}",
            )
        else:
            _check_settings(vm, actual, report)
        if vm.state is VmState.STOPPED and _protected(scene, vm):
            report(identity, text=f"VM {identity} should run, and is not being restarted")
        if vm.state is VmState.STOPPED and _is_due_with_host(facts, vm):
            report(identity, text=f"VM {identity} has not returned with its host")


def _check_settings(vm: VmFact, actual: _Held, report: Report) -> None:
    identity = vm_id(vm.number)
    # A view does not show whether a VM is real-time, so that setting cannot be compared.
    comparable_cpu = replace(vm.spec.cpu, realtime=False)
    for what, wanted, found in (
        ("CPU settings", comparable_cpu, actual.cpu),
        ("vCPUs", vm.spec.vcpus, actual.vcpus),
        ("memory", vm.spec.memory_bytes, actual.memory_bytes),
    ):
        if wanted != found:
            report(
                identity,
                vm.host,
                text=f"host {vm.host} has other {what} of VM {identity} than the VRM: {found}, "
                f"not {wanted}",
            )


def _check_migrations(scene: Scene, facts: VrmInspection, report: Report) -> None:
    for migration in facts.migrations():
        if not migration.ended:
            text = f"migration {migration.id} of VM {migration.vm.name} is still {migration.state}"
            report(migration.vm.id, text=text)
    for process in scene.processes():
        if process.agent is None or process.view is None or not process.answers:
            continue
        for outgoing in process.agent.migrations.outgoing:
            request = outgoing.request
            vm = vm_id(request.vm)
            text = f"host {request.host} still migrates VM {vm} to {request.destination}"
            report(vm, request.host, text=text)
        for incoming in process.agent.migrations.incoming:
            text = f"host {incoming.host} still waits for VM {vm_id(incoming.vm)}"
            report(vm_id(incoming.vm), incoming.host, text=text)
        hosts = process.view.hosts
        expected_bytes = hosts.memory_expected_bytes.copy()
        # The standby of a fault-tolerant VM keeps its memory reserved without ever arriving.
        for standby in process.agent.pairs.standbys():
            expected_bytes[hosts.names.index(standby.host)] -= standby.memory_bytes
        for row in np.flatnonzero(expected_bytes).tolist():
            kept = format_size(int(expected_bytes[row]))
            text = f"host {hosts.names[row]} reserves {kept} for VMs that do not arrive"
            report(hosts.names[row], text=text)


def _protected(scene: Scene, vm: VmFact) -> bool:
    """Return whether high availability has to keep ``vm`` running."""
    clusters = scene.datacenter.clusters
    ha = any(cluster.ha for cluster in clusters if cluster.name == vm.spec.cluster)
    is_to_run = vm.desired is Desired.RUNNING and not vm.given_up_for
    return ha and vm.spec.ha and bool(vm.spec.volumes) and is_to_run


def _is_due_with_host(facts: VrmInspection, vm: VmFact) -> bool:
    """Return whether ``vm`` is to run, and belongs to a host that is in use."""
    if not vm.spec.belongs_to_host or vm.desired is not Desired.RUNNING:
        return False
    normal = (host.name for host in facts.hosts() if host.state is HostState.NORMAL)
    return vm.spec.pinned_to in normal


class _Held:
    """A VM in the view of its host."""

    def __init__(self, view: FleetView, row: int) -> None:
        vms = view.vms
        self.host = view.hosts.names[vms.host_row[row]]
        self.state = vms.state_of(row)
        self.vcpus = int(vms.vcpus[row])
        self.memory_bytes = int(vms.memory_bytes[row])
        self.cpu = CpuQos(
            shares=int(vms.cpu_shares[row]),
            limit_mhz=float(vms.cpu_limit_mhz[row]),
            reservation_mhz=float(vms.cpu_reservation_mhz[row]),
        )


def _held(scene: Scene) -> dict[int, _Held]:
    """Return the VMs that hosts hold, by number."""
    return {
        int(view.vms.number[row]): _Held(view, row)
        for process in scene.processes()
        if (view := process.view) is not None
        for row in range(len(view.vms))
        if view.vms.state_of(row) in ON_HOST and view.hosts.on[view.vms.host_row[row]]
    }


def _answers(scene: Scene, host: str) -> bool:
    return bool(np.any(scene.answers[[name == host for name in scene.names]]))
