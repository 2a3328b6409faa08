"""Rules for storage, availability and clients together with the rest of a datacenter file."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from cluster.files.datacenter.checks.pool_checks import check_pools, check_used
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import (
    catalog_of,
    counted_volumes,
    datastores,
    datastores_by_name,
    lease_and_renewal_s,
)
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema import storage_schema as shape
from cluster.files.datacenter.schema.examples import EXAMPLES
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile, Heartbeat
from fusion import spec
from fusion.base.reasons import short_by
from fusion.policy.availability.failover_times import (
    LEAST_RENEWALS,
    timeout_s,
    tolerates_late_heartbeat,
    tolerates_lost_renewal,
)
from fusion.units import MAX_SIZE_BYTES, format_duration, format_size
from fusion.vms.rules import volume_violations


def check_storage(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: VmPlans, mistakes: Mistakes
) -> None:
    """Add all violations to ``mistakes``."""
    _check_detector(file.heartbeat, mistakes)
    _check_lease(file, mistakes)
    _check_arrays(file, hosts, mistakes)
    check_pools(file, hosts, mistakes)
    for plan in vms:
        _check_volumes(plan, file.storage, mistakes)
    _check_thick(file, vms, mistakes)
    _check_clients(file, vms, mistakes)
    _check_spare_hosts(file, hosts, mistakes)


def _check_detector(heartbeat: Heartbeat, mistakes: Mistakes) -> None:
    detector = spec.DetectorSpec(spec.DetectorKind(heartbeat.detector), heartbeat.phi)
    interval_s = heartbeat.interval
    limit_s = timeout_s(detector, interval_s=interval_s, misses=heartbeat.misses)
    if not tolerates_late_heartbeat(
        limit_s, interval_s=interval_s
    ):  # ``misses`` has a check of its own in the schema
        mistakes.add(
            "heartbeat.phi",
            f"{heartbeat.phi:g} gives a timeout of {format_duration(limit_s)}, so late heartbeats "
            "would count as failures; the timeout must be at least twice the "
            f"{format_duration(interval_s)} interval: use a higher value, such as 8",
        )


def _check_lease(file: DatacenterFile, mistakes: Mistakes) -> None:
    lease_s, renewal_s = lease_and_renewal_s(file)
    if not tolerates_lost_renewal(lease_s=lease_s, renewal_s=renewal_s):
        mistakes.add(
            "storage.lease",
            f"{format_duration(lease_s)} is shorter than three renewal intervals of "
            f"{format_duration(renewal_s)}, so it could expire after one lost renewal; use at "
            f"least {format_duration(LEAST_RENEWALS * renewal_s)}, or a shorter renewal",
        )


def _check_arrays(file: DatacenterFile, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    taken = {name: plan.place for plan in hosts for name in plan.names}
    places: dict[str, str] = {}  # of datastores
    for index, entry in enumerate(file.storage.arrays):
        place = f"storage.arrays[{index}]"
        if entry.name in taken:
            mistakes.add(
                f"{place}.name",
                f"{entry.name!r} is already used by {taken[entry.name]}; choose another name",
            )
        taken.setdefault(entry.name, place)
        _check_devices(entry, place, mistakes)
        for row, datastore in enumerate(entry.datastores):
            spot = f"{place}.datastores[{row}]"
            first = places.setdefault(datastore.name, spot)
            if first != spot:
                mistakes.add(
                    f"{spot}.name",
                    f"{datastore.name!r} is already used by {first}; choose another name",
                )


def _check_devices(entry: shape.Array, place: str, mistakes: Mistakes) -> None:
    """Check that each device of a datastore is on its array, and has no other datastore."""
    rows: dict[str, int] = {}
    for row, device in enumerate(entry.devices):
        if rows.setdefault(device.name, row) != row:
            mistakes.add(
                f"{place}.devices[{row}].name",
                f"{device.name!r} is already used by {place}.devices[{rows[device.name]}]; choose "
                "another name",
            )
    users: dict[str, str] = {}
    for row, datastore in enumerate(datastores(entry)):
        check_used(datastore, f"{place}.datastores[{row}]", mistakes)
        spot = f"{place}.datastores[{row}].devices"
        for index, name in enumerate(datastore.devices):
            if name not in rows:
                hint = did_you_mean(name, list(rows), "available") if rows else "list its devices"
                sentence = f"device {name!r} not found on array {entry.name}; {hint}"
                mistakes.add(f"{spot}[{index}]", sentence)
            elif name in users:
                sentence = (
                    f"{name} already belongs to datastore {users[name]}; choose a free device"
                )
                mistakes.add(f"{spot}[{index}]", sentence)
            users.setdefault(name, datastore.name)
        if datastore.capacity_bytes > MAX_SIZE_BYTES:
            mistakes.add(spot, "the total size is too large for an array; use smaller sizes")


def _check_volumes(plan: VmPlan, storage: shape.Storage, mistakes: Mistakes) -> None:
    capacity = _capacities(storage)
    for index, volume in enumerate(plan.group.volumes or []):
        place = f"{plan.place}.volumes[{index}]"
        if not index and volume.disk is not None and plan.group.disk is not None:
            both = (
                "the VM's disk key already sets the load on its first volume; remove one of the two"
            )
            mistakes.add(f"{place}.disk", both)
        if catalog_of(storage).needs_host(volume.datastore or "") and volume.size > 0:
            continue  # its room is checked with its host
        datastore = volume.datastore or next(iter(capacity))
        if datastore not in capacity:
            hint = did_you_mean(datastore, list(capacity), "available")
            if "local" in datastore and not storage.local:
                hint += f"; for host disks, use storage: {{local: {EXAMPLES['storage.local']}}}"
            mistakes.add(
                f"{place}.datastore", f"datastore {datastore!r} not found in this file; {hint}"
            )
            continue
        volume_spec = spec.VolumeSpec(datastore, "", volume.size, volume.thin)
        for violation in volume_violations(volume_spec, capacity[datastore]):
            mistakes.add(violation.place(place), violation.sentence)


def _check_thick(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    """Check that each datastore has room for its thick volumes, which take their space at the
    launch.
    """
    capacity = _capacities(file.storage)
    reserved: Counter[str] = Counter()
    for plan in vms:
        for count, volume in counted_volumes(plan, file.storage):
            reserved[volume.datastore] += 0 if volume.thin else volume.size_bytes * count
    for name, size_bytes in reserved.items():
        if size_bytes > capacity[name]:
            mistakes.add(
                "vms",
                short_by(
                    size_bytes - capacity[name],
                    f"thick volumes need {format_size(size_bytes)} on {name}, which holds only "
                    f"{format_size(capacity[name])} (short by "
                    f"{format_size(size_bytes - capacity[name])})",
                    "make some of them thin, or enlarge the datastore",
                ),
            )


def _check_clients(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    if len(vms) < len(file.vms):
        return  # the names of an invalid group are unknown
    owner: dict[str, str] = {}
    for index, entry in enumerate(file.clients):
        place = f"clients[{index}]"
        for row, wanted in enumerate(entry.vms):
            if not vms.named([wanted]):
                hint = did_you_mean(wanted, vms.names, "available")
                mistakes.add(f"{place}.vms[{row}]", f"VM {wanted!r} not found in this file; {hint}")
        _check_client_volume(entry, vms, place, mistakes)
        for vm in vms.named(entry.vms):
            first = owner.setdefault(f"{entry.name}-{vm}", place)
            if first != place:
                mistakes.add(
                    f"{place}.name",
                    f"{entry.name!r} is already used by {vm}'s client in {first}; rename one of "
                    "them",
                )
                break


def _check_client_volume(entry: shape.Client, vms: VmPlans, place: str, mistakes: Mistakes) -> None:
    """Check that VMs have the volume of their client. A name may be that of a later volume."""
    if not entry.volume.isdecimal():
        return
    for plan in vms.with_any_of(vms.named(entry.vms)):
        count = 1 if plan.group.volumes is None else len(plan.group.volumes)
        if int(entry.volume) >= count:
            has = "1 volume" if count == 1 else f"{count} volumes"
            mistakes.add(
                f"{place}.volume",
                f"VM {plan.names[0]} has {has}, so volume {entry.volume} doesn't exist (numbering "
                "starts at 0); add volumes, or choose another one",
            )
            return


def _check_spare_hosts(file: DatacenterFile, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    if len(hosts) < len(file.hosts):
        return
    for index, cluster in enumerate(file.clusters):
        if not isinstance(cluster.admission, shape.SpareHostsAdmission):
            continue
        place = f"clusters[{index}].admission.hosts"
        members = [name for plan in hosts if plan.cluster == cluster.name for name in plan.names]
        for row, name in enumerate(cluster.admission.hosts):
            if name not in members:
                hint = did_you_mean(name, members, "available")
                mistakes.add(
                    f"{place}[{row}]",
                    f"host {name!r} not found in cluster {cluster.name}; {hint}",
                )
        if members and set(members) <= set(cluster.admission.hosts):
            mistakes.add(place, "all hosts in the cluster are spares; leave some for VMs")


def _capacities(storage: shape.Storage) -> dict[str, int]:
    return {
        datastore.name: datastore.capacity_bytes or MAX_SIZE_BYTES  # unknown devices
        for datastore in datastores_by_name(storage).values()
    }
