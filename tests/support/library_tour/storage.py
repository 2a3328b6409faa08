"""Datastores, volumes and arrays."""

from __future__ import annotations

from cluster import Datacenter


def tour(dc: Datacenter) -> list[object]:
    datastore = dc.datastores.create("toured", device="lun-2")
    datastore.expand(device=[each for each in dc.datastores.devices if each.datastore is None])
    volume = dc.volumes.create("toured", "1GiB", datastore=datastore)
    volume.resize("2GiB")
    volume.limit(total_iops=100)
    volume.set_load(iops=10)
    found: list[object] = [datastore.devices, volume.size_bytes, volume.limits.total_iops]
    snapshot = volume.snapshot("first")
    copy = dc.volumes.create("toured-copy", source=snapshot, datastore="gold")
    copy.copy_from(volume)
    found += [[each.name for each in volume.snapshots], snapshot in dc.volumes.snapshots]
    snapshot.delete()
    copy.migrate(datastore)
    datastore.evacuate()
    found += [copy.datastore, datastore.admits_volumes]
    datastore.reopen()
    for part in (copy, volume, datastore):
        part.delete()
    return [*found, *_reservations(dc), dc.volumes.audit().differences, *_switchover(dc)]


def _reservations(dc: Datacenter) -> list[object]:
    first, second, *_ = dc.vms.matching("web-*")
    volume = dc.volumes.create("toured-shared", "1GiB", shared=True)
    reservation = volume.reservation
    for vm in (first, second):
        volume.attach(vm)
        reservation.register(vm)
    reservation.reserve(first)
    reservation.preempt(second, victim=first)
    found: list[object] = [reservation.holder, volume in dc.volumes.where(vm=first)]
    reservation.release(second)
    reservation.register(first, key=42)
    reservation.unregister(second)
    reservation.clear(first)
    found += [reservation.type, [each.key for each in reservation.members]]
    for vm in (first, second):
        volume.detach(vm)
    volume.delete()
    return found


def _switchover(dc: Datacenter) -> list[object]:
    array = dc.arrays["san"]
    dc.wait_until(lambda: array.status().standby)
    standby = array.status().standby
    done = array.switch()
    dc.wait_until(lambda: array.status().standby and dc.volumes.audit().agrees)
    return [array.standby, done.active == standby, done.last_switchover.planned]
