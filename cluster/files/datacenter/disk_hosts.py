"""Hosts of the local volumes of a file's VMs: those that it gives, and a choice for the others."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import cycle, islice

from cluster.files.datacenter.carried import VolumeKey
from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import catalog_of, volumes
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.base.reasons import caused_by
from fusion.errors import InvalidInput
from fusion.policy.disk_hosts import spread
from fusion.spec import Datacenter, HostSpec, PlannedVm
from fusion.storage.local_volumes import binding
from fusion.vms.validation import PLACE, check_spec


def with_given_hosts(file: DatacenterFile, plan: VmPlan) -> VmPlan:
    """Return a group with the hosts that its datastores, its pin or its initial hosts give."""
    group, catalog = plan.group, catalog_of(file.storage)
    disks = volumes(group.volumes, file.storage)
    own = next((each.host for each in disks if each.host), "")
    if not (own or any(catalog.needs_host(each.datastore) for each in disks)):
        return plan
    fixed = own or group.pinned_to
    given = [fixed] if fixed else group.initial_host or [""]
    return replace(plan, disk_hosts=list(islice(cycle(given), len(plan.names))))


def with_chosen_hosts(
    file: DatacenterFile,
    hosts: Sequence[HostPlan],
    vms: VmPlans,
    data_bytes: Mapping[VolumeKey, int],
    mistakes: Mistakes,
) -> VmPlans:
    """Return the groups of an otherwise valid file, with a host for all local volumes.

    Volumes that bring ``data_bytes`` get hosts with room for these, if all of them can.
    """
    datacenter = expand(file, hosts, vms)
    planned = {vm.spec.name: vm for vm in datacenter.vms}
    host_of = {host.name: host for host in datacenter.hosts}
    for plan in vms:
        pairs = zip(plan.names, plan.disk_hosts, strict=False)
        found = (it for name, host in pairs for it in _violations(planned[name], host_of.get(host)))
        for key, sentence in islice(found, 1):
            mistakes.add(plan.place + key, sentence)
    if mistakes.sentences or all(all(plan.disk_hosts) for plan in vms):
        return vms
    # ``used`` includes the thick volumes that get their host here.
    roles = tuple(
        replace(role, datastores=tuple(replace(it, other_bytes=0) for it in role.datastores))
        for role in datacenter.arrays
    )
    empty, plans = replace(datacenter, arrays=roles), list(vms)
    chosen = spread(_with_data(empty, data_bytes))
    if data_bytes and any(each.host is None for each in chosen.values()):
        chosen = spread(empty)  # the check of the data then says which host lacks how much
    for place, plan in enumerate(vms):
        if not all(plan.disk_hosts):
            # A file that may be too small keeps the VMs without room, and overfills hosts.
            local = {host for entry in file.storage.local for host in entry.hosts}
            own = (it.name for it in datacenter.hosts if it.cluster == plan.cluster)
            spare = cycle([name for name in own if name in local] or [""])
            found_hosts = [chosen[it].host or next(spare) for it in plan.names]
            plans[place] = replace(plan, disk_hosts=found_hosts)
            for name in islice((it for it in plan.names if chosen[it].host is None), 1):
                why = chosen[name].why
                sentence = f"no host can take VM {name}'s volumes: {why}"
                mistakes.add(plan.place, caused_by(sentence, why) if all(found_hosts) else sentence)
    return VmPlans(plans)


def _with_data(datacenter: Datacenter, data_bytes: Mapping[VolumeKey, int]) -> Datacenter:
    def filled(vm: PlannedVm) -> PlannedVm:
        volumes = (
            replace(volume, data_bytes=data_bytes.get((vm.spec.name, row), volume.data_bytes))
            for row, volume in enumerate(vm.spec.volumes)
        )
        return replace(vm, spec=replace(vm.spec, volumes=tuple(volumes)))

    return replace(datacenter, vms=tuple(map(filled, datacenter.vms))) if data_bytes else datacenter


def _violations(vm: PlannedVm, host: HostSpec | None) -> Iterator[tuple[str, str]]:
    """Yield keys and sentences about a VM with local volumes, which are on ``host`` if given."""
    spec = vm.spec
    if spec.fault_tolerance is not None:
        yield (
            ".fault_tolerance",
            "a VM with local volumes can't have a standby on another host; remove this key, or "
            "use a shared datastore",
        )
    if host is None:
        return
    for volume in spec.volumes:
        if not volume.array:
            lacked = f"local datastore {volume.datastore}".rstrip()
            yield (
                "",
                f"{host.name} doesn't have the {lacked} that VM {spec.name} needs; add it in "
                "storage.local",
            )
    if vm.initial_host not in ("", host.name):
        yield (
            ".initial_host",
            f"the VM {binding(spec)}, so it can't start on {vm.initial_host}; remove this key",
        )
    try:
        check_spec(spec, [host] if host.cluster == spec.cluster else [])
    except InvalidInput as problem:
        key, _, sentence = str(problem).removeprefix(PLACE).partition(": ")
        yield key, caused_by(sentence, problem)
