"""Present state of a running datacenter, as datacenters that a simulation can launch.

These aren't copied:

- snapshots, templates, unattached volumes, disk contents, and the age of replicated disk copies;
- operations in progress, such as migrations, rolling maintenance and service takeovers, and changes
  that wait for a restart;
- scheduled VM creation, deletion and hibernation;
- replication to the other site, and VMs that have moved there, which count as responding;
- alarms, clients added after launch, load bursts, and the loss of a guest cluster's shared volumes.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace

from cluster.api.operations.present_state import Reading
from cluster.rpc.enumerations import HOST_STATE_OF, VM_STATE_OF
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.agent_pb2 import PAIR_PHASE_COPYING
from cluster.rpc.v1.pools_pb2 import CopyStatus
from cluster.rpc.v1.services_pb2 import SERVICE_STATE_DOWN
from cluster.runtime.site_loss import faults_of_parts
from cluster.tools.fault_forecast.operations import EarlierOrder, host_shutdowns
from cluster.tools.fault_forecast.pools import settled_pools, silent_in_pools
from cluster.tools.fault_forecast.present_inventory import PresentInventory, is_frozen
from cluster.tools.fault_forecast.returning_vms import HeldGuest, ReturningVms
from cluster.tools.fault_forecast.vm_changes import VmChange
from fusion.availability.guest_record.entries import DownCause
from fusion.base.names import format_names
from fusion.chaos.faults.kinds import Extent, FailureMode, FaultKind, PartyRole
from fusion.chaos.faults.management import affects_management
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.ends import VRM, with_added_hosts
from fusion.chaos.splits.lanes import MANAGEMENT
from fusion.chaos.splits.reachability import Reachability
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.hosts.states import HostState
from fusion.policy.availability.quorum import least_hosts
from fusion.policy.availability.restart_plan import ha_restarts
from fusion.settings.guest_faults import HANG_DETECTED_S, GuestFault
from fusion.spec import ClusterSpec, Datacenter, PlannedVm, PresentDatacenter
from fusion.vms.states import VmState

#: States of hosts that do not report. They may have died just now.
SILENT = (HostState.DISCONNECTED, HostState.ISOLATED, HostState.FAULTY, HostState.POWERED_OFF)

#: Age of closed ports in a simulation, enough for clients to notice them.
CLOSED_S = 5.0

#: Time after its boot within which a host has registered.
REGISTERED_S = 5.0

#: Least time that a booting host is taken to have been off, and to be on.
_MOMENT_S = 0.1

_GUEST_FAULTS = {
    DownCause.GUEST_HANG: FaultKind.GUEST_HANG,
    DownCause.GUEST_CRASH: FaultKind.GUEST_CRASH,
}

#: Limit of the parties that a sentence names.
NAMED = 5


@dataclass(frozen=True, slots=True)
class ActiveFault:
    """A fault that still has an effect. It began ``age_s`` ago, and ends in ``left_s``.

    That time is negative for the crash of a host that is booting again.
    """

    fault: Fault
    age_s: float
    left_s: float = float("inf")


@dataclass(frozen=True, slots=True)
class Present:
    """Present state of a datacenter, in two forms.

    In ``settled``, failed hosts are off, and all restarts have ended. In ``before``, the ``faults``
    that still have an effect are about to begin: a simulation repeats them, the ``orders`` and the
    ``vm_changes``.
    ``left_out`` has a sentence on everything else that differs. The clusters ``without_quorum``
    have hosts that are on, but too few. ``management_down`` is the reason of an outage.
    """

    settled: Datacenter
    before: Datacenter
    faults: tuple[ActiveFault, ...] = ()
    left_out: tuple[str, ...] = ()
    without_quorum: tuple[str, ...] = ()
    orders: tuple[EarlierOrder, ...] = ()
    booting: tuple[str, ...] = ()  # hosts
    management_down: str = ""
    of_pools: tuple[str, ...] = ()  # sentences on those of ``settled``
    active_nodes: Mapping[str, str] = field(default_factory=dict)  # of pairs
    vm_changes: tuple[VmChange, ...] = ()
    #: Open waits of VMs, with instants that count from the present, and the VMs that are running.
    waits: tuple[Wait, ...] = ()
    running_vms: frozenset[str] = frozenset()
    down_services: tuple[str, ...] = ()
    #: The datacenter with the processes that it has; both forms are without automatic packing.
    running: Datacenter | None = None
    #: VMs that the other site serves. Both forms have them as stopped.
    elsewhere: tuple[str, ...] = ()
    #: Guests that have timed out, or lack their needs. Both forms have their VMs as running.
    held_guests: tuple[HeldGuest, ...] = ()
    #: Copies of the VMs on replicated datastores. A simulation begins with new ones on all hosts.
    copies: tuple[CopyStatus, ...] = ()

    @property
    def settled_notes(self) -> tuple[str, ...]:
        """Sentences on how ``settled`` differs from the present state."""
        return (
            *self.left_out,
            *_sentence(self.booting, "booting, and treated as ready"),
            *self.of_pools,
        )

    @property
    def forecast_notes(self) -> tuple[str, ...]:
        """Sentences on how a simulation from ``before`` treats the present state."""
        waits = "booting, and treated as off until booted"
        return (*self.left_out, *_sentence(self.booting, waits))


@dataclass(frozen=True, slots=True)
class _DownHosts:
    """Hosts that run no VMs now, by the way in which a simulation treats them.

    A host that is down begins as off, unless its failure still has consequences. In that case it is
    ``replayed``: it is on at the launch, and a fault takes it down again.
    """

    #: Hosts that are silent, stopped by a fault, or booting. The fields below are parts of these,
    #: except for ``without_quorum``.
    down: set[str]
    #: Hosts that an active fault has stopped.
    stopped: set[str]
    #: Hosts that boot, each with the time since it got power.
    booting: dict[str, float]
    #: Hosts that have no vote in their cluster yet.
    joining: set[str]
    #: Hosts whose VMs have not been restarted elsewhere yet.
    with_vms: set[str]
    #: Hosts that are booting, and then start VMs.
    awaited: set[str]
    #: All voters, up or down, of the clusters that have lost their quorum.
    without_quorum: set[str]
    #: Hosts that are stopped for a limited time. Their room, votes and disks return then.
    returning: set[str]

    @property
    def failed(self) -> set[str]:
        """Hosts that are down and do not boot."""
        return self.down - self.booting.keys()

    @property
    def replayed(self) -> set[str]:
        """Hosts that are on at the launch, and that a fault takes down again."""
        # A joining host must have no vote yet. So it begins as off, and an order switches it on.
        booting_voters = self.booting.keys() - self.joining
        # A cluster cannot be launched without its quorum, so it loses all missing votes anew.
        missing_voters = self.down & self.without_quorum
        return (
            self.with_vms
            | booting_voters
            | missing_voters
            | ((self.returning | self.awaited) - self.joining)
        )


def present(running: PresentDatacenter, reading: Reading, active: Sequence[ActiveFault]) -> Present:
    """Return the present state of ``running``, in which the ``active`` faults last."""
    active = [part for each in active for part in _parts(each, running)]
    active = [_with_present_peers(_after_resets(each, reading), running) for each in active]
    hosts = _down_hosts(running, reading, active)
    returning = ReturningVms(running, reading, hosts.down)
    replayed = hosts.replayed

    known_faults = [fault for each in active if (fault := _still_acting(each, replayed))]
    deaths = _presumed_deaths(running, reading, hosts, known_faults)
    faults = [
        *known_faults,
        *deaths.values(),
        *_crashes_before_boots(running, reading, hosts),
        *_array_crashes_before_boots(running, reading),
        *_closed_ports(reading, active),
        *_guest_faults(reading, active),
    ]
    joining = sorted(hosts.joining & hosts.booting.keys())
    shutdowns = list(host_shutdowns(reading, hosts.down))
    orders = (*(EarlierOrder("host on", host, hosts.booting[host]) for host in joining), *shutdowns)

    inventory = PresentInventory(running, reading)
    host_of = _hosts_of_vms(reading, hosts.down)
    placed_vms = [replace(vm, initial_host=host_of[vm.spec.name]) for vm in inventory.vms]
    restarted_vms = _after_restarts(placed_vms, hosts.with_vms, inventory.clusters)
    settled, of_pools = settled_pools(inventory.datacenter(restarted_vms, off=hosts.failed))

    # A VM cannot be halted on a host that begins as off, and nothing would start it there.
    off = hosts.down - replayed
    first_hosts = {vm.spec.name: returning.first_host(vm) for vm in reading.status.vms}
    changes = [change for change in returning.changes() if first_hosts[change.name] not in off]
    halted = {change.name for change in changes} | _shut_down_by(shutdowns, reading, returning)
    first_vms = _before_replay(placed_vms, {vm: first_hosts[vm] for vm in halted})
    before = inventory.datacenter(first_vms, off=off, joining=hosts.joining)

    presumed = [_presumed(death) for host, death in deaths.items() if host in hosts.with_vms]
    left_out = _left_out(reading, faults, running, hosts.down)
    return Present(
        running=running,
        elsewhere=tuple(reading.elsewhere),
        held_guests=tuple(returning.held_guests()),
        copies=tuple(reading.status.copies),
        settled=settled,
        of_pools=tuple(of_pools),
        before=before,
        faults=tuple(sorted(faults, key=lambda each: -each.age_s)),
        left_out=(*presumed, *left_out),
        without_quorum=_clusters_without_quorum(running, reading, hosts),
        orders=orders,
        booting=tuple(sorted(hosts.booting)),
        management_down=reading.status.management_down,
        active_nodes=reading.active_nodes,
        vm_changes=tuple(changes),
        waits=tuple(it.since(reading.status.now_s) for it in reading.waits if it.is_open),
        down_services=tuple(
            it.name for it in reading.status.services if it.state == SERVICE_STATE_DOWN
        ),
        running_vms=frozenset(_in_state(reading.status.vms, VmState.RUNNING)),
    )


def _parts(active: ActiveFault, running: PresentDatacenter) -> list[ActiveFault]:
    """Return a power cut of the only site as the faults of its parts, and else ``active``."""
    if active.fault.kind.spec.extent is not Extent.SITE or running.second_site is not None:
        return [active]
    return [replace(active, fault=part) for part in faults_of_parts(running, active.fault.lasts_s)]


def _down_hosts(running: Datacenter, reading: Reading, active: Sequence[ActiveFault]) -> _DownHosts:
    silent = {host.spec.name for host in reading.status.hosts if _is_silent(host)}
    stopped = {host for each in active if stops_hosts(each.fault) for host in each.fault.targets}
    booting = {host: on_s for host, on_s in _booting(running, reading) if host not in stopped}
    silent |= _in_host_state(reading, HostState.BOOTING).intersection(reading.unpowered)
    down = silent | stopped | booting.keys()
    joining = down.intersection(reading.watchdogs.without_vote)
    returning = ReturningVms(running, reading, down)
    awaited = {vm.last_host for vm in reading.status.vms if returning.awaits_host(vm)}
    return _DownHosts(
        down=down,
        stopped=stopped,
        booting=booting,
        joining=joining,
        with_vms=down.intersection(_hosts_of_vms(reading, down).values()),
        without_quorum=_hosts_without_quorum(running, down, joining),
        awaited=awaited & booting.keys(),
        returning=_ending_stops(active),
    )


def _hosts_of_vms(reading: Reading, down: AbstractSet[str]) -> dict[str, str]:
    """Return the host of each VM.

    A VM that HA has yet to start counts as on the host that it has lost, whose death is replayed.
    """
    waiting = (failover for failover in reading.failovers if failover.started_s < 0)
    lost = {each.vm_name: each.from_host for each in waiting if each.from_host in down}
    return {vm.spec.name: lost.get(vm.spec.name) or vm.host for vm in reading.status.vms}


def _outvoted(reading: Reading, hosts: _DownHosts) -> set[str]:
    """Return the hosts that may be silent, but whose watchdogs show that they only lack votes."""
    reported = {each.host for each in reading.watchdogs.without_quorum}
    return (hosts.without_quorum & reported) - hosts.stopped


def _clusters_without_quorum(
    running: Datacenter, reading: Reading, hosts: _DownHosts
) -> tuple[str, ...]:
    """Return the clusters that have hosts that are on, but too few, even after all boots."""
    failed = hosts.failed
    without_quorum_after_boots = _hosts_without_quorum(running, failed, hosts.joining & failed)
    alive = _outvoted(reading, hosts) | (hosts.without_quorum - failed)
    waiting = without_quorum_after_boots & alive
    return tuple(dict.fromkeys(host.cluster for host in running.hosts if host.name in waiting))


def _presumed_deaths(
    running: Datacenter, reading: Reading, hosts: _DownHosts, faults: Sequence[ActiveFault]
) -> dict[str, ActiveFault]:
    """Return a crash for each replayed host that is down for no known reason."""
    explained = (
        _affected_parties(running, reading, faults)
        | _outvoted(reading, hosts)
        | hosts.booting.keys()
    )
    unexplained = hosts.replayed - explained
    return {
        host.spec.name: _death(host, reading)
        for host in reading.status.hosts
        if host.spec.name in unexplained
    }


def _array_crashes_before_boots(
    running: PresentDatacenter, reading: Reading
) -> Iterator[ActiveFault]:
    """Yield a crash for each array that boots. It ended when the array got power."""
    booted_s = reading.power.array_booted_s
    for crash in faults_of_parts(running):
        for name in (name for name in crash.targets if crash.is_power_cut and name in booted_s):
            fault = replace(crash, targets=(name,))
            age_s = min(_silent_for_s(name, booted_s[name], reading), _since_last_cut_s(reading))
            yield ActiveFault(fault, max(age_s, booted_s[name] + _MOMENT_S), -booted_s[name])


def _silent_for_s(array: str, booted_s: float, reading: Reading) -> float:
    """Return for how long VMs have been waiting for an array that boots."""
    now_s = reading.status.now_s
    waits = (it for it in reading.waits if it.cause is WaitCause.NO_STORAGE and it.subject == array)
    return max((now_s - it.from_s for it in waits if it.to_s >= now_s - booted_s), default=0.0)


def _since_last_cut_s(reading: Reading) -> float:
    """Return how far a replay goes back at most: nothing has happened during a power cut."""
    return min((cut.ended_ago_s or 0.0 for cut in reading.power.cuts), default=math.inf)


def _crashes_before_boots(
    running: Datacenter, reading: Reading, hosts: _DownHosts
) -> Iterator[ActiveFault]:
    """Yield a crash for each replayed host that boots. It ended when the host got power."""
    status_of = {host.spec.name: host for host in reading.status.hosts}
    most_s = _since_last_cut_s(reading)
    replayed = hosts.replayed
    noticed_s = running.lease_s + running.heartbeat_misses * running.heartbeat_interval_s
    for host, on_s in hosts.booting.items():
        if host in replayed:
            death = _death(status_of[host], reading)
            # Without VMs to lose, it only has to be off until the VRM has noticed that.
            enough_s = most_s if host in hosts.with_vms else on_s + noticed_s
            age_s = min(death.age_s, enough_s)
            yield ActiveFault(death.fault, age_s=max(age_s, on_s + _MOMENT_S), left_s=-on_s)


def _closed_ports(reading: Reading, active: Sequence[ActiveFault]) -> Iterator[ActiveFault]:
    """Yield a fault for the VMs whose first port, which clients and other VMs use, is set down.

    Closed port groups and mirrors are part of the configuration, and ``active`` faults close their
    ports again by themselves.
    """
    first_ports = {each.vm: each.port for each in reversed(reading.ports)}
    closing = (each.fault for each in active if each.fault.kind is FaultKind.CLOSED_PORT)
    by_faults = {vm for fault in closing for vm in fault.targets}
    set_down = (vm for vm, port in reversed(first_ports.items()) if port.down)
    if closed := tuple(vm for vm in set_down if vm not in by_faults):
        yield ActiveFault(Fault(FaultKind.CLOSED_PORT, 0.0, 0.0, closed), CLOSED_S)


def _shut_down_by(
    orders: Sequence[EarlierOrder], reading: Reading, returning: ReturningVms
) -> set[str]:
    """Return the VMs that are shutting down for these orders, or wait for their end."""
    hosts = {order.target for order in orders}
    own = (vm for vm in reading.status.vms if returning.first_host(vm) in hosts)
    return {vm.spec.name for vm in own if vm.host or returning.awaits_host(vm)}


def _after_restarts(
    vms: Sequence[PlannedVm], down: AbstractSet[str], clusters: Sequence[ClusterSpec]
) -> Iterator[PlannedVm]:
    """Yield ``vms`` as they are once HA has dealt with those on the hosts that are ``down``."""
    cluster_of = {cluster.name: cluster for cluster in clusters}
    for vm in vms:
        if vm.initial_host in down and not vm.spec.belongs_to_host:
            is_restarted = vm.start and ha_restarts(vm.spec, cluster_of[vm.spec.cluster])
            yield replace(vm, initial_host="", start=is_restarted, paused=False)
        else:
            yield vm


def _before_replay(vms: Sequence[PlannedVm], halted: Mapping[str, str]) -> Iterator[PlannedVm]:
    """Yield ``vms``. Those that the replay halts are still running, on the hosts of ``halted``."""
    for vm in vms:
        host = halted.get(vm.spec.name)
        yield vm if host is None else replace(vm, initial_host=host, start=True, paused=False)


def _links(running: Datacenter, reading: Reading, active: Sequence[ActiveFault]) -> Reachability:
    faults = [each.fault for each in active if not affects_management(each.fault, running)]
    return Reachability.predicted(running, faults, reading.active_nodes)


def _affected_parties(
    running: Datacenter, reading: Reading, active: Sequence[ActiveFault]
) -> set[str]:
    """Return the targets of ``active`` faults, and the other hosts that they cut from the VRM."""
    lanes = _links(running, reading, active).lanes(MANAGEMENT)
    cut_off = {host.name for host in running.hosts if lanes.is_cut(host.name, VRM)}
    return cut_off.union(*(each.fault.targets for each in active))


def _with_present_peers(active: ActiveFault, running: Datacenter) -> ActiveFault:
    """Return a fault with the added hosts that it affects: after a launch, none counts as added."""
    return replace(active, fault=with_added_hosts(active.fault, running))


def _ending_stops(active: Sequence[ActiveFault]) -> set[str]:
    """Return the stopped hosts that return with the end of a fault."""
    ending = (it.fault for it in active if stops_hosts(it.fault) and math.isfinite(it.left_s))
    return {host for fault in ending for host in fault.targets}


def _guest_faults(reading: Reading, active: Sequence[ActiveFault]) -> Iterator[ActiveFault]:
    """Yield a fault for each guest that hangs or has crashed, unless that is a replayed stun."""
    status = reading.status
    stunned = {vm for each in active if each.fault.is_timed for vm in each.fault.targets}
    for vm in (vm for vm in status.vms if vm.spec.name not in stunned):
        name = vm.spec.name
        # A fault that is older than this has the same future.
        age_s = HANG_DETECTED_S + (reading.outage_s if name == status.vrm_vm else 0.0)
        last = outage.steps[-1] if (outage := reading.outages.get(name)) else None
        if last is not None and last.cause in _GUEST_FAULTS:
            age_s = min(status.now_s - last.from_s, age_s + REGISTERED_S)
            yield ActiveFault(Fault(_GUEST_FAULTS[last.cause], 0.0, 0.0, (name,)), age_s)
        elif vm.guest_fault and GuestFault(vm.guest_fault).is_monitored:
            yield ActiveFault(Fault(FaultKind.GUEST_HANG, 0.0, 0.0, (name,)), age_s)


def _after_resets(active: ActiveFault, reading: Reading) -> ActiveFault:
    """Return a hang without the hosts whose watchdogs have ended it."""
    if not active.fault.kind.spec.causes(FailureMode.HANG, PartyRole.HOST):
        return active
    reset = {each.host for each in reading.watchdogs.resets if each.ago_s < active.age_s}
    targets = tuple(host for host in active.fault.targets if host not in reset)
    return replace(active, fault=replace(active.fault, targets=targets))


def _booting(running: Datacenter, reading: Reading) -> Iterator[tuple[str, float]]:
    """Yield the hosts that have not reported since they got power, with the time since then."""
    specs = {host.name: host for host in running.hosts}
    reported_s = {host.spec.name: host.last_report_s for host in reading.status.hosts}
    for host, incarnation, on_s in reading.power_ons:
        if host not in specs or host not in reported_s or specs[host].is_launched(incarnation):
            continue
        has_reported = reported_s[host] > reading.status.now_s - on_s
        if not has_reported and on_s < specs[host].boot_s + running.renewal_s + REGISTERED_S:
            yield host, max(on_s, _MOMENT_S)
    known = {each.host for each in reading.power_ons}.union(reading.unpowered)
    for host in sorted(_in_host_state(reading, HostState.BOOTING) - known):
        yield host, _MOMENT_S  # it is getting power for the first time


def _in_host_state(reading: Reading, state: HostState) -> set[str]:
    return {host.spec.name for host in reading.status.hosts if HOST_STATE_OF[host.state] is state}


def _hosts_without_quorum(
    running: Datacenter, down: AbstractSet[str], joining: AbstractSet[str]
) -> set[str]:
    """Return all voters of the clusters that lack their quorum while some are ``down``."""
    found = set[str]()
    for cluster in running.clusters:
        hosts = {host.name for host in running.hosts if host.cluster == cluster.name} - joining
        if cluster.quorum and len(hosts - down) < least_hosts(cluster.quorum, len(hosts)):
            found |= hosts
    return found


def _still_acting(active: ActiveFault, replayed: AbstractSet[str]) -> ActiveFault | None:
    """Return a fault without the hosts that it stopped, and that can simply begin as off."""
    if not stops_hosts(active.fault):
        return active
    targets = tuple(host for host in active.fault.targets if host in replayed)
    return replace(active, fault=replace(active.fault, targets=targets)) if targets else None


def stops_hosts(fault: Fault) -> bool:
    """Return whether the targets of ``fault`` are hosts that carry no VMs while it lasts."""
    return fault.kind.spec.stops_target and PartyRole.HOST in fault.kind.spec.targets


def _death(host: vrm_pb2.Host, reading: Reading) -> ActiveFault:
    """Return the death of a host that no known fault explains."""
    seen_s = [each.last_seen_s for each in reading.failovers if each.from_host == host.spec.name]
    since_s = min((each for each in seen_s if each >= 0), default=host.last_report_s)
    fault = Fault(FaultKind.HOST_CRASH, 0.0, 0.0, (host.spec.name,))
    return ActiveFault(fault, max(reading.status.now_s - since_s, 0.0))


def _is_silent(host: vrm_pb2.Host) -> bool:
    """Return whether a host may have died. A VRM that has restarted still waits for reports."""
    awaited = HOST_STATE_OF[host.state] is HostState.DISCONNECTED and host.last_report_s < 0
    return HOST_STATE_OF[host.state] in SILENT and not awaited


def _presumed(death: ActiveFault) -> str:
    [host] = death.fault.targets
    return f"{host} hasn't sent a heartbeat for {death.age_s:.0f} s, and is treated as dead"


def _left_out(
    reading: Reading,
    faults: Sequence[ActiveFault],
    running: PresentDatacenter,
    down: AbstractSet[str],
) -> Iterator[str]:
    """Yield how the simulation differs from the present state."""
    vms = reading.status.vms
    missed = silent_in_pools(reading).difference(down, *(each.fault.targets for each in faults))
    for pool in _links(running, reading, faults).pools.values():
        missed.difference_update(pool.cut_off)
    for names, state in (
        (
            sorted(missed),
            "missing storage heartbeats but not yet VRM heartbeats, and treated as up",
        ),
        (reading.elsewhere, "at the other site, and not simulated"),
        (
            [it.vm_name for it in reading.ft_pairs if it.phase == PAIR_PHASE_COPYING],
            "still being copied to an FT standby, and treated as protected",
        ),
        (_in_state(vms, VmState.HIBERNATED), "hibernated, and treated as stopped"),
        (_in_state(vms, VmState.CREATING), "being created, and treated as stopped"),
        (_in_state(vms, VmState.MIGRATING), "migrating, and treated as still on the source host"),
        (
            [vm.spec.name for vm in vms if is_frozen(vm) and not faults],
            "frozen by the host, and treated as running",
        ),
        (
            [vm.spec.name for vm in vms if vm.HasField("at_restart")],
            "due to change at the next restart, which is not simulated",
        ),
        (
            reading.rolled,
            "in rolling maintenance, which the simulation doesn't continue: no host enters or "
            "leaves maintenance mode",
        ),
    ):
        yield from _sentence(names, state)


def _sentence(names: Sequence[str], state: str) -> Iterator[str]:
    if names:
        yield f"{format_names(names, NAMED)} {'is' if len(names) == 1 else 'are'} {state}"


def _in_state(vms: Sequence[vrm_pb2.Vm], state: VmState) -> list[str]:
    return [vm.spec.name for vm in vms if VM_STATE_OF[vm.state] is state]
