"""Rules that involve several entries of a datacenter file."""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from decimal import ROUND_FLOOR, Context

from cluster.files.datacenter.checks.array_pair_checks import check_array_pairs
from cluster.files.datacenter.checks.boot_checks import check_boot_keys
from cluster.files.datacenter.checks.fault_tolerance_checks import check_pairs
from cluster.files.datacenter.checks.gpu_checks import check_gpus
from cluster.files.datacenter.checks.migration_checks import check_migration
from cluster.files.datacenter.checks.platform_checks import (
    check_quorums,
    check_steps,
    check_vrm_vms,
)
from cluster.files.datacenter.checks.storage_checks import check_storage
from cluster.files.datacenter.expansion.hibernation_expansion import hibernation_plan
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import array
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.vm_schema import VmGroup
from cluster.files.datacenter.schema.workload_schema import BurstsLoad, StepLoad
from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.hosts.chassis import RESERVED
from fusion.hosts.numa.rules import host_violations, numa_violations
from fusion.settings.hibernation import plan_violations
from fusion.settings.hot_plug import GuestSystem
from fusion.settings.numa import HostNuma, VmNuma
from fusion.settings.scheduler import thread_speed
from fusion.spec import Bursts, CpuQos, Step
from fusion.units import format_duration, format_size
from fusion.vms.rules import (
    IDENTITY,
    Capacity,
    cpu_relation_violations,
    fit_violations,
    memory_reservation_violations,
    overcommit_violations,
    scale_fit_violations,
    scale_violations,
    workload_violations,
)

#: Network names of the other parties of a datacenter.
_VRM_NODES = re.compile(r"vrm-[12]", re.ASCII)

#: Least heartbeat interval in wall time. On a busy machine, scheduling alone would delay shorter
#: ones.
MIN_HEARTBEAT_WALL_S = 0.25


def check_speed(speed: float) -> None:
    """Raise ``InvalidInput`` unless time can pass at ``speed``."""
    if not (speed > 0 and math.isfinite(speed)):
        raise InvalidInput(f"speed: {speed:g} is not valid; it must be above 0")


def check_heartbeat_speed(speed: float, heartbeat_interval_s: float) -> None:
    """Raise ``InvalidInput`` if ``speed`` makes heartbeats too short for several machines."""
    wall_s = heartbeat_interval_s / speed
    if wall_s < MIN_HEARTBEAT_WALL_S:
        rounded_down = Context(prec=4, rounding=ROUND_FLOOR)
        possible = rounded_down.create_decimal(heartbeat_interval_s / MIN_HEARTBEAT_WALL_S)
        raise InvalidInput(
            f"speed: at {speed:g}, a {heartbeat_interval_s:g} s heartbeat takes {wall_s:.3g} s of "
            f"wall time, but the minimum is {MIN_HEARTBEAT_WALL_S} s; use a speed of at most "
            f"{float(possible):g}"
        )


def check(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: VmPlans, mistakes: Mistakes
) -> None:
    """Add all violations of rules between the entries of ``file`` to ``mistakes``."""
    _check_times(file, mistakes)
    _check_takes(file, mistakes)
    _check_unique(
        ((f"clusters[{index}]", [each.name]) for index, each in enumerate(file.clusters)), mistakes
    )
    _check_unique(((plan.place, plan.names) for plan in hosts), mistakes)
    _check_unique(((plan.place, plan.names) for plan in vms), mistakes)
    for plan in hosts:
        _check_names(plan, RESERVED, "is reserved for another datacenter component", mistakes)
        if file.vrm.standby:
            _check_names(plan, _VRM_NODES, "is already used by a VRM node", mistakes)
        _check_host(plan, mistakes)
    for vm_plan in vms:
        _check_names(vm_plan, IDENTITY, "looks like a VM ID", mistakes)
    for index, group in enumerate(file.vms):
        _check_workload(f"vms[{index}]", group.workload, mistakes)
        for violation in plan_violations(
            hibernation_plan(group.hibernation), gpu=bool(_passthrough(group))
        ):
            mistakes.add(violation.place(f"vms[{index}]"), violation.sentence)
    check_storage(file, hosts, vms, mistakes)
    check_array_pairs(file, hosts, RESERVED, mistakes)
    check_migration(file, hosts, vms, mistakes)
    check_gpus(hosts, vms, mistakes)
    check_vrm_vms(file, vms, mistakes)
    check_steps(file, mistakes)
    check_boot_keys(file, vms, mistakes)
    _check_rare_keys(file, hosts, vms, mistakes)
    # If a host group is invalid, the capacity of its cluster is unknown.
    if len(hosts) == len(file.hosts):
        check_pairs(hosts, vms, mistakes)
        check_quorums(file, hosts, mistakes)
        counting_used = {each.name for each in file.clusters if each.counts_used_memory}
        rooms = _rooms(hosts, counting_used)
        overcommitted = {each.name for each in file.clusters if each.overcommits}
        for vm_plan in vms:
            _check_nodes(vm_plan, hosts, mistakes)
            _check_vm(
                vm_plan,
                _rooms_of(vm_plan, hosts, rooms, counting_used),
                mistakes,
                overcommitted=vm_plan.cluster in overcommitted,
            )


def _check_rare_keys(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: VmPlans, mistakes: Mistakes
) -> None:
    """Apply the rules for keys that few files have, and whose rules take long to import."""
    for key in ("faults", "failure_rates"):
        if getattr(file, key) is not None:
            from cluster.files.datacenter.checks.fault_checks import check_faults

            check_faults(
                getattr(file, key),
                mistakes,
                key=key,
                switched=file.has_switch,
                standby_vrm=file.vrm.standby,
                standby_array=any(array(one, file.storage).standby for one in file.storage.arrays),
                arrays=bool(file.storage.arrays),
                disks=bool(file.storage.pools or file.storage.local),
                two_sites=file.second_site is not None,
            )
    if file.has_switch or any(group.nics for group in file.vms):
        from cluster.files.datacenter.checks.network_checks import check_networks

        check_networks(file, hosts, vms, mistakes)
    if file.traffic:
        from cluster.files.datacenter.checks.traffic_checks import check_traffic

        check_traffic(file, vms, mistakes)
    if file.services:
        from cluster.files.datacenter.checks.service_checks import check_services

        check_services(file, vms, mistakes)
    if file.has_programs:
        from cluster.files.datacenter.checks.program_checks import check_programs

        check_programs(file, vms, mistakes)
    if file.guest_clusters or any(client.guest_cluster for client in file.clients):
        from cluster.files.datacenter.checks.guest_cluster_checks import check_guest_clusters

        check_guest_clusters(file, vms, mistakes)
    if file.second_site is not None or file.site_groups:
        from cluster.files.datacenter.checks.site_checks import check_sites

        check_sites(file, vms, mistakes)
    if any({"drs", "power_management", "rules"} & cluster.given for cluster in file.clusters):
        from cluster.files.datacenter.checks.balancing_checks import check_balancing

        check_balancing(file, hosts, vms, mistakes)


def _passthrough(group: VmGroup) -> str:
    """Return the GPU that each VM of a group has alone; empty if it has none."""
    return "" if group.gpu_shared else group.gpu or ""


def _check_takes(file: DatacenterFile, mistakes: Mistakes) -> None:
    """Refuse each ``takes`` that is still there: a design removes those that it has applied."""
    storage = file.storage
    lists: dict[str, Sequence[Entry]] = {
        "clusters": file.clusters,
        "storage.pools": storage.pools,
        "storage.local": storage.local,
        **{
            f"storage.arrays[{row}].datastores": it.datastores
            for row, it in enumerate(storage.arrays)
        },
    }
    for path, entries in lists.items():
        for row in (row for row, entry in enumerate(entries) if "takes" in entry.given):
            part = path.partition(".")[0]
            mistakes.add(
                f"{path}[{row}].takes",
                f"only a new entry in a file with replaces: [{part}] can take over old ones; add "
                "that next to base, or remove this key",
            )


def _check_times(file: DatacenterFile, mistakes: Mistakes) -> None:
    if file.tick is not None and file.tick > file.heartbeat.interval:
        mistakes.add(
            "tick",
            f"{format_duration(file.tick)} is longer than the "
            f"{format_duration(file.heartbeat.interval)} heartbeat interval, so reports would "
            "repeat; the tick must not exceed that interval",
        )
    try:
        check_speed(file.speed)
    except InvalidInput as error:
        mistakes.add(*str(error).split(": ", 1))


def _check_unique(groups: Iterable[tuple[str, Sequence[str]]], mistakes: Mistakes) -> None:
    """Add one mistake for each pair of places with common names."""
    owner: dict[str, str] = {}
    for place, names in groups:
        repeated: dict[str, list[str]] = {}
        for name in names:
            first = owner.setdefault(name, place)
            if first != place:
                repeated.setdefault(first, []).append(name)
        for first, shared in repeated.items():
            more = f" (and {len(shared) - 1} more)" if len(shared) > 1 else ""
            mistakes.add(
                f"{place}.name",
                f"{shared[0]!r}{more} is already used in {first}; change the name or the first "
                "number",
            )


def _check_names(
    plan: HostPlan | VmPlan, taken: re.Pattern[str], why: str, mistakes: Mistakes
) -> None:
    name = next((name for name in plan.names if taken.fullmatch(name)), None)
    if name is not None:
        mistakes.add(f"{plan.place}.name", f"{name!r} {why}; choose another name")


def _check_host(plan: HostPlan, mistakes: Mistakes) -> None:
    group, dom0 = plan.group, plan.group.dom0
    kind = "" if "dom0" in group.given else " (the default)"
    cores = group.sockets * group.cores
    cpus, what = cores * group.threads_per_core, "cores"
    if cpus > cores:
        what = "hyper-threads"
    if dom0.vcpus >= cpus:
        mistakes.add(
            f"{plan.place}.dom0",
            f"{dom0.vcpus} vCPUs{kind} for Dom0 would leave none of the {cpus} {what} for VMs; "
            "give it fewer, or set dom0: none",
        )
    if dom0.memory >= group.memory:
        mistakes.add(
            f"{plan.place}.dom0",
            f"{format_size(dom0.memory)}{kind} for Dom0 would leave none of the host's "
            f"{format_size(group.memory)} for VMs; give it less, or set dom0: none",
        )
    if cores % group.numa_nodes:
        mistakes.add(
            f"{plan.place}.numa_nodes",
            f"{cores} cores can't be divided evenly among {group.numa_nodes} nodes; try one node "
            "per socket",
        )
    _check_unique(
        ((f"{plan.place}.nics[{index}]", [nic.name]) for index, nic in enumerate(group.nics)),
        mistakes,
    )


def _check_workload(place: str, load: object, mistakes: Mistakes) -> None:
    """Apply the rules between the values of a load; the schema has checked each value."""
    broken: Iterable[Violation] = ()
    if isinstance(load, StepLoad):
        levels = tuple((level.at, level.percent) for level in load.levels)
        broken = workload_violations(Step(levels))
    if isinstance(load, BurstsLoad):
        broken = workload_violations(Bursts(load.base, load.peak, load.mean_gap, load.mean_burst))
    for violation in broken:
        mistakes.add(violation.place(place), violation.sentence)


def _check_nodes(plan: VmPlan, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    """Apply the rules for the nodes and CPUs to which VMs are bound."""
    if not (plan.group.numa.nodes or plan.group.numa.cpus):
        return
    there = [
        (
            HostNuma(each.group.numa_nodes),
            each.group.sockets * each.group.cores * each.group.threads_per_core,
        )
        for each in hosts
        if each.cluster == plan.cluster
    ]
    numa = VmNuma(plan.group.numa.nodes, plan.group.numa.cpus)
    for violation in host_violations(numa, there, plan.cluster):
        mistakes.add(violation.place(plan.place), violation.sentence)


def _check_vm(
    plan: VmPlan, rooms: Collection[Capacity], mistakes: Mistakes, *, overcommitted: bool
) -> None:
    """Apply the rules for CPU settings and sizes to each size of the group, each mistake once."""
    group, found = plan.group, dict[tuple[str, str], None]()
    numa = VmNuma(group.numa.nodes, group.numa.cpus, group.numa.virtual_nodes or 0)
    cpu = CpuQos(1, group.cpu.limit or math.inf, group.cpu.reservation)
    for where, size in plan.distinct_sizes:
        needs = float(size.vcpus), float(size.memory), cpu.reservation_mhz
        reserved_bytes = group.memory_reservation.of(size.memory)
        for violation in (
            *cpu_relation_violations(cpu, size.vcpus, size.mhz),
            *memory_reservation_violations(reserved_bytes, size.memory),
            *numa_violations(numa, size.vcpus, size.mhz, cpu.reservation_mhz),
            *scale_violations(group.auto_scale, size.vcpus, GuestSystem(group.guest)),
            *(
                overcommit_violations(
                    _passthrough(group), reserved_bytes, size.memory, plan.cluster
                )
                if overcommitted
                else ()
            ),
            *scale_fit_violations(group.auto_scale, rooms, plan.cluster),
            *fit_violations(needs, rooms, plan.cluster, group.pinned_to),
        ):
            # A size that is given by name is wrong as a whole.
            of_size = violation.field in ("vcpus", "memory", "") and where != plan.place
            place = where if of_size else violation.place(plan.place)
            found[place, violation.sentence] = None
    for mistake in found:
        mistakes.add(*mistake)


def _rooms_of(
    plan: VmPlan,
    hosts: Sequence[HostPlan],
    rooms: Mapping[str, Collection[Capacity]],
    counting_used: Collection[str],
) -> Collection[Capacity]:
    """Return the capacities of the hosts on which a VM may run: those of its cluster, or the only
    one.
    """
    pinned_to = plan.group.pinned_to
    for host in hosts if pinned_to is not None else ():
        if pinned_to in host.names:
            return [_room(host, host.names.index(pinned_to), counting_used)]
    return rooms.get(plan.cluster, ())


def _rooms(
    hosts: Sequence[HostPlan], counting_used: Collection[str]
) -> dict[str, dict[Capacity, None]]:
    """Return the distinct capacities of the hosts of each cluster."""
    rooms: dict[str, dict[Capacity, None]] = {}
    for host in hosts:
        for index in range(min(len(host.group.mhz), len(host.names))):
            rooms.setdefault(host.cluster, {})[_room(host, index, counting_used)] = None
    return rooms


def _room(plan: HostPlan, index: int, counting_used: Collection[str]) -> Capacity:
    """Return the capacity of the ``index``-th host of ``plan`` for a single VM.

    In clusters that are ``counting_used`` memory, Dom0 does not limit the size of a VM.
    """
    group = plan.group
    dom0_bytes = 0 if plan.cluster in counting_used else group.dom0.memory
    cpus = group.sockets * group.cores * group.threads_per_core
    mhz = group.mhz[index % len(group.mhz)]
    cpu_mhz = (cpus - group.dom0.vcpus) * mhz * thread_speed(group.threads_per_core)
    return float(cpus), float(group.memory - dom0_bytes), cpu_mhz
