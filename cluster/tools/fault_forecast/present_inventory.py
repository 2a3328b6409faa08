"""Hosts, VMs and settings of a running datacenter, converted to a ``Datacenter`` for a launch.

A forecast tries a fault in a new simulation that resembles the running datacenter. A simulation can
only be launched from a ``Datacenter``, the specification that a datacenter file gives. So this
module writes the specification that a file would have if it described the present. It merges:

    running   the specification of the running datacenter. It has what the VRM does not report,
              such as the clients, and the VMs that the file creates or deletes later.
    reading   the state that the VRM has just reported: the VMs, the states of hosts, and the
              settings that operators may have changed.

The new simulation begins at second 0, which is the instant of the reading. All times are shifted by
that much: the calendar, the loads of VMs, and their planned creations and deletions.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from datetime import timedelta

from cluster.api.operations.present_state import Reading
from cluster.rpc import convert
from cluster.rpc.enumerations import HOST_STATE_OF, VM_STATE_OF
from cluster.rpc.layouts import with_layout
from cluster.rpc.v1 import network_pb2, registry_pb2, vrm_pb2
from cluster.tools.fault_forecast.guest_clusters import with_active
from cluster.tools.fault_forecast.loads import later
from cluster.tools.fault_forecast.members import with_leaders, with_members
from cluster.tools.fault_forecast.pools import with_present_storage
from cluster.tools.fault_forecast.settings import clusters_of, network_of, ports_of, with_ports
from cluster.tools.fault_forecast.shared_volumes import with_own_volumes
from fusion.hosts.automatic_packing import unpacked
from fusion.hosts.states import HostState
from fusion.policy.rules import matches
from fusion.spec import ArraySpec, Datacenter, HostSpec, PlannedVm, PresentDatacenter
from fusion.vms.states import VmState

#: States of VMs that do not run, and will not by themselves.
_RESTING_STATES = (
    VmState.CREATING,
    VmState.STOPPED,
    VmState.STOPPING,
    VmState.HIBERNATING,
    VmState.HIBERNATED,
)


class PresentInventory:
    """Builds datacenters that have the present settings, and no random faults.

    The caller decides which hosts are off and where the VMs begin, because that depends on the
    failures that it replays. It takes ``vms``, gives them hosts, and passes them to ``datacenter``.
    """

    def __init__(self, running: PresentDatacenter, reading: Reading) -> None:
        self._running = running
        self._reading = reading
        now_s = reading.status.now_s
        ports_by_vm = ports_of(reading.ports)
        vms_of_file = {vm.spec.name: vm for vm in running.vms}
        standbys = {pair.vm_name: pair.standby for pair in reading.ft_pairs}
        #: Clusters with their present settings and rules.
        self.clusters = clusters_of(running.clusters, reading)
        #: VMs that exist now, without their hosts.
        self.vms = [
            _present_vm(
                vm,
                vms_of_file.get(vm.spec.name),
                now_s,
                ports_by_vm.get(vm.spec.name, {}),
                standbys.get(vm.spec.name, ""),
                loaded_bytes=reading.loaded_bytes,
            )
            for vm in reading.status.vms
            if VM_STATE_OF[vm.state] is not VmState.DELETING
        ]
        #: VMs that the file creates later.
        self._future_vms = [
            replace(vm, created_s=vm.created_s - now_s, deleted_s=vm.deleted_s - now_s)
            for vm in running.vms
            if vm.created_s > now_s
        ]

    def datacenter(
        self,
        vms: Iterable[PlannedVm],
        off: AbstractSet[str],
        joining: AbstractSet[str] = frozenset(),
    ) -> Datacenter:
        """Return a datacenter that begins with ``vms``, and in which the hosts ``off`` are off.

        The ``joining`` hosts have no vote in the quorum of their cluster until they have booted.
        """
        running = self._running
        reading = self._reading
        status = reading.status
        all_vms = (*vms, *self._future_vms)
        vm_names = dict.fromkeys(vm.spec.name for vm in all_vms)

        # Site groups, clients and services must not depend on VMs that have been deleted.
        site_groups = [
            group for group in running.site_groups if any(matches(group.vms, vm) for vm in vm_names)
        ]
        clients = [client for client in running.clients if vm_names.keys() & set(client.vms)]
        # A launch makes the first VM of a list the leader of a service, or the active VM of the
        # VRM. So those that have these roles now come first.
        services = with_members(with_leaders(running.services, status.services), vm_names)
        vrm_vms = sorted(running.manager.vms, key=lambda vm: vm != status.vrm_vm)

        hosts = _present_hosts(running.hosts, status.hosts, off, joining)
        datacenter = replace(
            # A live launch may have packed several hosts into one process, to save memory.
            unpacked(running).with_hosts(hosts),
            clusters=self.clusters,
            arrays=tuple(_present_array(array, reading) for array in running.arrays),
            vms=all_vms,
            faults=None,
            manager=replace(running.manager, vms=tuple(vrm_vms)),
            site_groups=tuple(site_groups),
            starts_at=running.starts_at + timedelta(seconds=status.now_s),
            network=network_of(running.network, reading.network),
            clients=tuple(clients),
            services=services,
        )
        # The members of guest clusters that are active now become active again.
        datacenter = with_active(datacenter, reading.active)
        # Each VM that has a shared volume gets a volume of its own on the same array instead.
        datacenter = with_own_volumes(datacenter)
        # Datastores get their present data, and pools their present states.
        return with_present_storage(datacenter, running, reading)


def _present_array(launched: ArraySpec, reading: Reading) -> ArraySpec:
    """Return an array as if it had been launched with its present devices and datastores."""
    layout = next((each for each in reading.layouts if each.array == launched.name), None)
    array = launched if layout is None else with_layout(launched, layout)
    datastores = tuple(replace(store, expansions=()) for store in array.datastores)
    return replace(array, datastores=datastores)


def _present_hosts(
    specs: Sequence[HostSpec],
    reported: Sequence[vrm_pb2.Host],
    off: AbstractSet[str],
    joining: AbstractSet[str],
) -> Iterator[HostSpec]:
    """Yield the hosts of ``specs`` that the VRM has ``reported``, as they are to begin."""
    state_of = {host.spec.name: HOST_STATE_OF[host.state] for host in reported}
    on_standby = {host.spec.name for host in reported if host.standby}
    for spec in specs:
        if spec.name not in state_of:
            continue  # a host that is being removed leaves the VRM before the specification
        yield replace(
            spec,
            start=spec.name not in off,
            standby=spec.name in on_standby and spec.name in off,
            maintenance=state_of[spec.name] is HostState.MAINTENANCE,
            joining=spec.name in joining,
        )


def _present_vm(
    vm: vrm_pb2.Vm,
    in_file: PlannedVm | None,
    now_s: float,
    ports: Mapping[int, network_pb2.Port],
    standby: str,
    *,
    loaded_bytes: Mapping[tuple[str, int], int],
) -> PlannedVm:
    """Return a VM as the VRM reports it, with its ``ports`` by the number of the network card.

    ``in_file`` is the VM of that name in the datacenter file, if there is one. ``standby`` is the
    host of its FT standby, or empty.
    """
    spec = convert.vm_from_message(vm.spec)
    state = VM_STATE_OF[vm.state]
    # HA is restarting the VM, or the VM starts as soon as the host to which it belongs is in use.
    is_about_to_start = vm.failing_over or vm.awaits_host
    # Its start has failed for lack of an array, so only an operator starts it.
    is_given_up = bool(vm.given_up_for)
    # Notes that the load is only assumed hold until an operator has given the VM another load.
    with_same_load = in_file if in_file and in_file.spec.workload == spec.workload else None
    # Volumes that were attached later become ones that are created with the VM.
    volumes = tuple(
        replace(
            it,
            attachment=0,
            id=None,
            data_bytes=max(it.data_bytes, loaded_bytes.get((spec.name, index), 0)),
        )
        for index, it in spec.indexed_volumes()
    )
    return PlannedVm(
        replace(
            spec,
            workload=later(spec.workload, now_s),
            volumes=volumes,
            vnics=with_ports(spec.vnics, ports),
        ),
        group=vm.group or vm.spec.name,
        start=(is_about_to_start or state not in _RESTING_STATES) and not is_given_up,
        paused=state is VmState.PAUSED and not is_frozen(vm),
        deleted_s=in_file.deleted_s - now_s if in_file else float("inf"),
        assumed_load=with_same_load.assumed_load if with_same_load else False,
        assumed_peak=with_same_load.assumed_peak if with_same_load else "",
        initial_standby=standby,
    )


def is_frozen(vm: vrm_pb2.Vm) -> bool:
    """Return whether its host paused a VM that cannot write or read now: it resumes by itself."""
    return vm.held != registry_pb2.HOLD_CAUSE_UNSPECIFIED
