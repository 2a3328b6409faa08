"""Relocation of an estate: whether its VMs fit on the hosts of another datacenter, in waves."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf

from fusion.base.shared_reasons import grouped
from fusion.policy.launch import Launch, place_launch
from fusion.policy.placement import PlacementPolicy
from fusion.policy.planned_copies import PlannedCopies
from fusion.spec import Datacenter, HostSpec, PlannedVm
from fusion.studies.capacity.limits import UNLIMITED, Limits
from fusion.studies.capacity.pools import POOL, SizedPool, datastores, pools_of
from fusion.studies.headroom import Planner
from fusion.studies.loss_results import OF_BOUND_VMS
from fusion.studies.relocation.arrival import Arrival
from fusion.studies.relocation.arrivals import arrive
from fusion.studies.relocation.disks import Stored, with_data
from fusion.studies.relocation.joined import Joined, Site, join
from fusion.studies.relocation.pools import further_hosts_with, with_disks
from fusion.studies.relocation.remarks import remarks
from fusion.studies.relocation.result import Destination, MovedVm, Relocation, WaveStep
from fusion.studies.relocation.stages import Stages
from fusion.studies.relocation.waves import MovePlan


def relocate(
    estate: Site,
    there: Site,
    plan: MovePlan,
    policies: Mapping[str, PlacementPolicy],
    *,
    whole: Datacenter,
    limits: Limits = UNLIMITED,
    monthly: float = 0.0,
) -> Relocation:
    """Return where the VMs of a ``plan`` fit in another datacenter, whose own VMs stay on the hosts
    that ``policies`` choose at its launch.

    ``whole`` is that datacenter with the VMs that belong to its hosts. If a share ``monthly`` is
    given, the number of VMs grows by it afterwards.
    """
    joined = join(there.datacenter, estate.datacenter, plan, limits.storage)
    old_name = {new: old for old, new in joined.name_of.items()}
    demand_mhz = dict(there.demand_mhz)
    demand_mhz |= {
        new: estate.demand_mhz[old] for new, old in old_name.items() if old in estate.demand_mhz
    }
    number_of = {vm.spec.name: number for number, wave in enumerate(plan.waves) for vm in wave.vms}
    before = place_launch(there.datacenter, policies)
    unstored = {joined.name_of[vm]: each for vm, each in joined.stored.items() if each.lack}
    copies = PlannedCopies(with_data(joined.datacenter, joined.stored.values()))
    arrivals, launch = arrive(
        Site(joined.datacenter, demand_mhz),
        before,
        set(plan.cluster_of.values()),
        {new: number_of[old] for new, old in old_name.items()},
        limits,
        unstored=unstored,
        to_copies=copies.move_requests,
        policies=policies,
    )
    why_none = dict(joined.without_storage)
    for arrival in arrivals:
        why_none |= {old_name[new]: why for new, why in arrival.why_none.items() if new in old_name}
    datacenter = _with_hosts(joined.datacenter, launch, unstored)
    host_of = {
        old: datacenter.hosts[launch.row_of[new]]
        for new, old in old_name.items()
        if new in launch.row_of
    }
    moved = {name: number for name, number in number_of.items() if name not in why_none}
    stored = {joined.name_of[vm]: _beside(joined.stored[vm], host_of.get(vm)) for vm in moved}
    placed = Site(_with_volumes(datacenter, stored), demand_mhz)
    wave_of = {joined.name_of[vm]: number for vm, number in moved.items()}
    stages = Stages(placed, whole, wave_of, stored, policies=policies, storage=limits.storage)
    datacenter = stages.datacenter(stages.last)
    pools = pools_of(there.datacenter, limits.storage)
    left_in = _left_in(estate.datacenter, moved)
    full_when = None
    if monthly and not why_none:
        planner = Planner(datacenter, launch, policies, demand_mhz, limits)
        full_when = tuple(planner.full_when(each.name, monthly) for each in arrivals)
    return Relocation(
        datacenter=datacenter,
        destinations=tuple(
            _destination(arrival, plan, joined, stages, pools) for arrival in arrivals
        ),
        steps=tuple(
            WaveStep(
                wave,
                tuple(
                    stages.filled(each, number)
                    for each in arrivals
                    if each.name in plan.reached(wave)
                ),
                free_hosts=sum(wave <= number for wave in left_in.values()),
            )
            for number, wave in enumerate(plan.waves)
        ),
        vms=tuple(_moved(plan, joined, host_of)),
        left_out=grouped(why_none),
        without_room=grouped(before.why_none),
        remarks=remarks(estate, plan.vms, joined, host_of),
        datastores=datastores(datacenter),
        missing_copies=stages.missing_copies,
        full_when=full_when,
    )


def _with_hosts(datacenter: Datacenter, launch: Launch, unstored: Collection[str]) -> Datacenter:
    """Return the datacenter without the VMs that do not fit, and the others on their hosts."""
    names, row_of = launch.empty.names, launch.row_of
    return replace(
        datacenter,
        vms=tuple(
            replace(vm, initial_host=names[row_of[vm.spec.name]]) if vm.spec.name in row_of else vm
            for vm in datacenter.vms
            if vm.spec.name in row_of or not (vm.at_launch or vm.spec.name in unstored)
        ),
    )


def _beside(disks: Stored, host: HostSpec | None) -> Stored:
    """Return the ``disks`` of a VM on its ``host``, which may be one that was meant for a copy."""
    is_elsewhere = host and any(volume.host not in ("", host.name) for volume in disks.volumes)
    return disks.on_host(host.name) if host and is_elsewhere else disks


def _with_volumes(datacenter: Datacenter, stored: Mapping[str, Stored]) -> Datacenter:
    def with_volumes(vm: PlannedVm) -> PlannedVm:
        disks = stored.get(vm.spec.name)
        is_changed = disks and disks.volumes != vm.spec.volumes
        return (
            replace(vm, spec=replace(vm.spec, volumes=disks.volumes))
            if disks and is_changed
            else vm
        )

    return replace(datacenter, vms=tuple(map(with_volumes, datacenter.vms)))


def _destination(
    arrival: Arrival, plan: MovePlan, joined: Joined, stages: Stages, pools: Sequence[SizedPool]
) -> Destination:
    """Return a cluster after the last wave. ``pools`` are those before the move."""
    hosts = joined.datacenter.hosts
    filled = stages.filled(arrival, len(plan.waves) - 1)
    running = (vm.spec for vm in joined.datacenter.vms if vm.at_launch)
    local = {vm.name for vm in running if vm.cluster == arrival.name and vm.local_host}
    own_hosts = {host.name for host in hosts if host.cluster == arrival.name}
    wanted_pools = with_disks(pools, own_hosts, joined.stored.values())
    like, more = arrival.further_hosts(hosts, spare=False)
    # A further host does not have the local volumes of the present ones.
    more = more if local.isdisjoint(arrival.why_none) else None
    has_bound_vms = filled.obstacle is not None and filled.obstacle.lack in OF_BOUND_VMS
    with_spare = None
    if more is not None and not has_bound_vms:
        with_spare = further_hosts_with(
            wanted_pools, arrival.further_hosts(hosts, spare=True)[1], 1
        )
    is_limited_by_pool = filled.loss.resource.startswith(POOL) and not arrival.why_none
    racks = stages.racks(arrival)
    fatal_racks = {rack: obstacle for rack, obstacle in racks.items() if obstacle}
    return Destination(
        filled=filled,
        sources=tuple(old for old, new in plan.cluster_of.items() if new == arrival.name),
        hosts=int(arrival.in_use.sum()),
        arriving=sum(
            vm.at_launch and plan.cluster_of[vm.spec.cluster] == arrival.name for vm in plan.vms
        ),
        left_out=len(arrival.why_none),
        too_large=arrival.too_large,
        limit=filled.loss.resource if is_limited_by_pool else arrival.limit,
        like=like,
        more_hosts=further_hosts_with(wanted_pools, more, 0),
        more_with_a_spare=with_spare if with_spare or filled.survives else None,
        tolerated_hosts=stages.tolerated_hosts(arrival),
        any_rack_may_fail=not fatal_racks if racks else None,
        fatal_racks=fatal_racks,
    )


def _left_in(estate: Datacenter, number_of: Mapping[str, int]) -> dict[str, float]:
    """Return the wave that takes the last VM from each present host, as far as first hosts of VMs
    are known. VMs without a number stay.
    """
    found: dict[str, float] = {}
    for vm in estate.vms:
        if vm.at_launch and vm.initial_host:
            number = number_of.get(vm.spec.name, inf)
            found[vm.initial_host] = max(found.get(vm.initial_host, 0), number)
    return found


def _moved(plan: MovePlan, joined: Joined, host_of: Mapping[str, HostSpec]) -> Iterator[MovedVm]:
    for wave in plan.waves:
        for vm in wave.vms:
            name, host = vm.spec.name, host_of.get(vm.spec.name)
            yield MovedVm(
                vm=name,
                source=vm.spec.cluster,
                wave=wave.name,
                memory_bytes=vm.spec.memory_bytes,
                cluster=plan.cluster_of[vm.spec.cluster],
                name=joined.name_of.get(name, name),
                host="" if host is None else host.name,
            )
