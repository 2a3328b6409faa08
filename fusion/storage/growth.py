"""Changes of the layout of an array: datastores are created, grow, and are deleted."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum

from fusion.base import plausible
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.spec import ArraySpec, DatastoreSpec, DeviceSpec, Expansion
from fusion.units import MAX_SIZE_BYTES, distinct_sizes

#: Limits that keep layouts small, which travel as a whole.
MAX_DATASTORES = 1_024  # of an array
MAX_EXPANSIONS = 1_024  # of a datastore


class ChangeKind(StrEnum):
    """Kinds of changes, which are also those of their tasks and events."""

    CREATE = "datastore.create"
    EXPAND = "datastore.expand"
    DELETE = "datastore.delete"


@dataclass(frozen=True, slots=True)
class LayoutChange:
    """Change of one datastore, ordered at ``at_s``.

    It gets either further ``devices``, or ``size_bytes`` as its whole capacity.
    """

    kind: ChangeKind
    datastore: str
    devices: tuple[str, ...] = ()
    size_bytes: int = 0
    at_s: float = 0.0


def changed(array: ArraySpec, change: LayoutChange) -> ArraySpec:
    """Return ``array`` after a change. Raises ``InvalidInput``, ``NotFound`` and ``Refused``."""
    if array.on_hosts:
        raise Refused(
            blocked_by(
                ObstacleKind.POOL,
                f"{array.name} is made up of host disks, so you can't create, expand or delete "
                "datastores on it; change storage in the datacenter file",
            )
        )
    if change.kind is ChangeKind.DELETE:
        gone = datastore_of(array, change.datastore)
        return replace(array, datastores=tuple(e for e in array.datastores if e is not gone))
    if bool(change.devices) == bool(change.size_bytes):
        raise InvalidInput(f"datastore {change.datastore} needs either devices or a size above 0")
    return (_created if change.kind is ChangeKind.CREATE else _expanded)(array, change)


def datastore_of(array: ArraySpec, name: str) -> DatastoreSpec:
    """Return a datastore of ``array``. Raises ``NotFound``."""
    for datastore in array.datastores:
        if datastore.name == name:
            return datastore
    raise NotFound(f"datastore {name!r} not found on array {array.name}")


def users_of(array: ArraySpec) -> dict[str, str]:
    """Return the datastore of each device that is in use."""
    return {device: each.name for each in array.datastores for device in each.devices}


def capacity_at(datastore: DatastoreSpec, at_s: float) -> int:
    """Return the capacity that a datastore had at an earlier time."""
    later = (each.before_bytes for each in datastore.expansions if each.at_s >= at_s)
    return next(later, datastore.capacity_bytes)


def _created(array: ArraySpec, change: LayoutChange) -> ArraySpec:
    if any(each.name == change.datastore for each in array.datastores):
        raise Refused(f"datastore {change.datastore} already exists; choose another name")
    if len(array.datastores) >= MAX_DATASTORES:
        raise Refused(f"array {array.name} already has the maximum of {MAX_DATASTORES} datastores")
    size_bytes = _plausible(change.size_bytes or _free_bytes(array, change.devices))
    datastore = DatastoreSpec(change.datastore, size_bytes, change.devices)
    return replace(array, datastores=(*array.datastores, datastore))


def _expanded(array: ArraySpec, change: LayoutChange) -> ArraySpec:
    before = datastore_of(array, change.datastore)
    if len(before.expansions) >= MAX_EXPANSIONS:
        raise Refused(
            f"datastore {before.name} has already been expanded the maximum of {MAX_EXPANSIONS} "
            "times"
        )
    size_bytes = change.size_bytes or before.capacity_bytes + _free_bytes(array, change.devices)
    added_bytes = size_bytes - before.capacity_bytes
    if added_bytes <= 0:
        has, _ = distinct_sizes(before.capacity_bytes, size_bytes)
        raise Refused(
            f"datastore {before.name} is {has}, and datastores can only grow; specify a larger size"
        )
    after = replace(
        before,
        capacity_bytes=_plausible(size_bytes),
        devices=(*before.devices, *change.devices),
        expansions=(*before.expansions, Expansion(change.at_s, before.capacity_bytes)),
    )
    enlarged = before.devices[-1:] if change.size_bytes else ()
    return replace(
        array,
        datastores=tuple(after if each is before else each for each in array.datastores),
        devices=tuple(
            DeviceSpec(each.name, each.size_bytes + added_bytes) if each.name in enlarged else each
            for each in array.devices
        ),
    )


def _free_bytes(array: ArraySpec, devices: tuple[str, ...]) -> int:
    """Return the size of ``devices``, which have to be free ones of ``array``."""
    users = users_of(array)
    sizes = {each.name: each.size_bytes for each in array.devices}
    free = ", ".join(name for name in sizes if name not in users)
    hint = f"free devices: {free}" if free else "it has no free devices, so specify a size"
    for place, name in enumerate(devices):
        if name not in sizes:
            raise InvalidInput(
                f"device: {name[:64]!r} not found on array {array.name}, and a datastore's "
                f"devices must all be on one array; {hint}"
            )
        if name in users:
            raise Refused(
                f"device {name} on array {array.name} belongs to datastore {users[name]}; {hint}"
            )
        if name in devices[:place]:
            raise InvalidInput(f"device: {name} is specified twice")
    return sum(sizes[name] for name in devices)


def _plausible(size_bytes: int) -> int:
    if size_bytes > MAX_SIZE_BYTES:
        raise InvalidInput("size: too large for any array; use a size such as 3TiB")
    try:
        plausible.DATASTORE.check(size_bytes)
    except InvalidInput as problem:
        raise InvalidInput(f"size: {problem}") from None
    return size_bytes
