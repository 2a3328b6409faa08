"""Names and specifications of clones."""

from __future__ import annotations

from dataclasses import dataclass, replace

from fusion.errors import InvalidInput
from fusion.spec import VmSpec
from fusion.storage.attached_volumes import copied_volumes
from fusion.vms.rules import vm_name_violations

#: Clones of one order.
MOST = 1_000


@dataclass(frozen=True, slots=True)
class CloneSettings:
    """Clones that an operator requests. An empty cluster or datastore is that of the source."""

    name: str
    count: int = 1
    linked: bool = False
    start: bool = False
    cluster: str = ""
    datastore: str = ""
    host: str = ""  # the only one on which ``start`` may put them
    is_test: bool = False  # of a recovery, which real arrays serve from a snapshot of the replica


def clone_names(name: str, count: int) -> list[str]:
    """Return ``name`` for one clone, else ``name-01`` and so on, all of the same length.

    Raises ``InvalidInput``.
    """
    if not 0 < count <= MOST:
        raise InvalidInput(f"count: must be from 1 to {MOST}, not {count}")
    width = len(str(count))
    names = [name] if count == 1 else [f"{name}-{k:0{width}}" for k in range(1, count + 1)]
    for violation in vm_name_violations(names[-1]):
        raise InvalidInput(f"{violation.place('clone')}: {violation.sentence}")
    return names


def specs_of_clones(
    source: VmSpec, wanted: CloneSettings, array: str = "", *, memory: bool = False
) -> list[VmSpec]:
    """Return the specifications of clones of ``source``; ``array`` has their datastore, if given.

    They have its processors, memory, load and settings, and any free addresses. Volumes that read
    the image are thin: the first one of linked clones, or all if they go on from its ``memory``.
    Raises ``InvalidInput``.
    """
    volumes = source.volumes
    if wanted.datastore:
        volumes = tuple(replace(each, datastore=wanted.datastore, array=array) for each in volumes)
    if wanted.linked:
        linked = len(volumes) if memory else 1
        thin = (replace(volume, thin=True, data_bytes=0) for volume in volumes[:linked])
        volumes = (*thin, *(volume.with_data_of(None) for volume in volumes[linked:]))
    elif wanted.is_test:
        volumes = tuple(volume.with_data_of(None) for volume in volumes)
    common = replace(
        source,
        cluster=wanted.cluster or source.cluster,
        volumes=volumes,
        vnics=tuple(replace(card, address="", mac="") for card in source.vnics),
    )
    return [replace(common, name=name) for name in clone_names(wanted.name, wanted.count)]


def spec_to_clone(source: VmSpec, disks: VmSpec, snapshot: int) -> VmSpec:
    """Return ``source`` for clones, with the volumes that ``disks`` has in a snapshot.

    They are not protected, since each standby takes room on a host. Labels describe the source
    only, and no clone is a part of its host.
    """
    volumes = copied_volumes(disks, snapshot)
    return replace(source, volumes=volumes, fault_tolerance=None, labels=(), belongs_to_host=False)
