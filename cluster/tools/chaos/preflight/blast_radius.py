"""Blast radius: the entities that faults can affect by the plan, and those that were affected."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.added_hosts import with_added_hosts
from cluster.tools.chaos.preflight.expected_targets import expected_targets
from fusion.availability.services.probed import probe_clients
from fusion.chaos.experiment.evidence import HEALTHY_STATES, BlastRadius, Run
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.experiment.spec import ADD_HOST
from fusion.chaos.faults.kinds import PartyRole
from fusion.errors import NotFound

#: State of a VM that the VRM cannot determine, for example after its own restart.
UNKNOWN = "unknown"

#: States of a host that is taken out of use, or put into use.
_INTENDED = frozenset({"maintenance", "powered-off", "booting", "initialising"})

#: States of a VM that is hibernated, and of one that is about to be, or wakes.
_HIBERNATION_STATES = frozenset({"hibernating", "hibernated", "resuming"})
_HALTING = ("vm stop", "vm reboot", "vm pause", "vm delete", "vm snapshot restore")


def planned_radius(loaded: Loaded) -> tuple[str, ...]:
    """Return the distinct targets of all faults; of faults whose targets are not decided yet, the
    candidates.
    """
    return tuple(
        dict.fromkeys(name for expected in expected_targets(loaded) for name in expected.radius)
    )


def vms_on_planned_hosts(loaded: Loaded) -> tuple[str, ...]:
    """Return the VMs that can be on hosts of the planned radius: those of the same clusters."""
    datacenter = with_added_hosts(loaded.datacenter, loaded.experiment)
    host_of = Parties.of(datacenter).host_of
    planned = {host_of.get(name, name) for name in planned_radius(loaded)}
    clusters = {host.cluster for host in datacenter.hosts if host.name in planned}
    specs = (vm.spec for vm in loaded.datacenter.vms if vm.start)
    arriving = vms_changing_clusters(loaded) if clusters else set()
    return tuple(it.name for it in specs if it.cluster in clusters or it.name in arriving)


def vms_changing_clusters(loaded: Loaded) -> set[str]:
    """Return the VMs that an operation may migrate to another cluster."""
    found, parties = set[str](), Parties.of(loaded.datacenter)
    for order in loaded.experiment.orders:
        if order.vms is not None and order.command.may_change_cluster:
            with suppress(NotFound):  # an earlier operation creates them
                found.update(candidates(order.vms, [PartyRole.VM], parties))
    return found


def blast_radius(loaded: Loaded, run: Run) -> BlastRadius:
    """Return the planned radius and the affected entities: targets of faults with an effect, hosts
    that were not normal, VMs that did not run, VMs with gaps in their answers, and both ends of
    requests between VMs with gaps.

    The state of a VM that is unknown to the VRM is decided by its clients. Hosts that an operator
    or power management takes out of use are not affected by that, nor VMs that are hibernated,
    or that an order halts.
    """
    hibernated = {order.vm for order in run.orders if order.command.name == "vm hibernate"}
    halted = {order.vm for order in run.orders if order.command.name in _HALTING}
    affected = [
        *(target for fault in run.faults if fault.observed for target in fault.targets),
        *_in_unintended_states(loaded, run, hibernated, halted),
        *(recovery.vm for recovery in run.recoveries),
        *_with_gaps(loaded, run, hibernated | halted),
    ]
    carried = dict.fromkeys(vm for fault in run.faults for vm in (*fault.vms, *fault.reached_vms))
    return BlastRadius(planned_radius(loaded), tuple(dict.fromkeys(affected)), tuple(carried))


def _in_unintended_states(
    loaded: Loaded, run: Run, hibernated: Collection[str], halted: Collection[str]
) -> Iterator[str]:
    """Yield the hosts and VMs with an unhealthy state that nobody has ordered."""
    operated_hosts = _operated_hosts(loaded, run)
    with_clients = {client.vm for client in run.clients}
    always_answering = with_clients - {client.vm for client in run.clients if client.gaps}
    for span in run.states:
        is_healthy = span.state in HEALTHY_STATES or (
            span.state == UNKNOWN and span.entity in always_answering
        )
        is_intended = (
            span.entity in halted
            or (span.state in _INTENDED and span.entity in operated_hosts)
            or (span.state in _HIBERNATION_STATES and span.entity in hibernated)
        )
        if not is_healthy and not is_intended:
            yield span.entity


def _with_gaps(loaded: Loaded, run: Run, silent_by_order: Collection[str]) -> Iterator[str]:
    """Yield the VMs with gaps in their answers, and both ends of traffic with gaps."""
    probes = {probe.vm for probe in probe_clients(loaded.datacenter)}
    for client in run.clients:
        if client.gaps and client.vm not in silent_by_order and client.vm not in probes:
            yield client.vm
    for pair in run.traffic:
        if pair.gaps:
            yield pair.sender
            yield pair.receiver


def _operated_hosts(loaded: Loaded, run: Run) -> set[str]:
    """Return the hosts that an operator or power management takes out of use, or puts into use."""
    ordered = {order.host for order in run.orders}
    added = {it.command.arguments[0] for it in run.orders if it.command.name == ADD_HOST}
    power_managed = {each.host for each in run.recommendations if not each.vm}
    return ordered | added | power_managed | _rolled_hosts(loaded)


def _rolled_hosts(loaded: Loaded) -> set[str]:
    return {
        host.name
        for order in loaded.experiment.orders
        for host in loaded.datacenter.hosts
        if order.command.rolls_host(host.name, host.cluster)
    }
