"""Volumes on local datastores: the host to which they bind a VM, and their move to another."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from fusion.base.violation import Violation
from fusion.spec import ClusterSpec, VmSpec
from fusion.storage.swap_files import swap_bytes, swap_file


def entry_of(datastore: str, host: str) -> str:
    """Return the name that a local datastore shares with those of other hosts: ``ssd``."""
    return datastore.removesuffix(f".{host}") if host else datastore


def is_all_local(vm: VmSpec) -> bool:
    """Return whether ``vm`` has volumes, and needs no storage outside its host."""
    return bool(vm.volumes) and all(volume.host for volume in vm.volumes)


def binding(vm: VmSpec) -> str:
    """Return what binds ``vm`` to one host, as a clause about it; empty if nothing does."""
    if vm.belongs_to_host:
        return f"belongs to host {vm.pinned_to}"
    for volume in vm.volumes:
        if volume.host:
            return f"has a volume on {volume.host}'s local datastore {volume.datastore}"
    return vm.pinned_to and f"is pinned to {vm.pinned_to}"


def why_linked(vm: VmSpec) -> str:
    """Return why a linked clone, or the VM with its image, keeps its local volumes on its host."""
    return (
        f"VM {vm.name} shares an image on {vm.local_host}'s disks with other VMs; replace the "
        "linked clones with full clones"
    )


def unbound(vm: VmSpec) -> VmSpec:
    """Return ``vm`` without the hosts of its volumes."""
    if not vm.local_host:
        return vm
    return replace(vm, volumes=tuple(replace(volume, host="") for volume in vm.volumes))


def local_violations(vm: VmSpec) -> Iterator[Violation]:
    """Yield the reasons for which no host could run ``vm`` with its local volumes."""
    if not (host := vm.local_host):
        return
    if vm.pinned_to not in ("", host):
        yield Violation(
            "pinned_to",
            f"a VM that {binding(vm)} can't be pinned to {vm.pinned_to}",
            "choose another datastore, or don't specify a host",
        )
    if other := next((each for each in vm.volumes if each.host not in ("", host)), None):
        yield Violation(
            "volumes",
            f"a VM that {binding(vm)} can't access {other.datastore} on {other.host}",
            "keep its local volumes on one host",
        )


def local_bytes(vm: VmSpec) -> int:
    """Return the size of the local volumes of ``vm``, which a migration has to send."""
    return sum(volume.size_bytes for volume in vm.volumes if volume.host)


def choose_datastores(
    vm: VmSpec,
    cluster: ClusterSpec,
    host: str,
    free_bytes: Mapping[str, float | None],
    planned: Sequence[str] = (),
) -> list[str]:
    """Return a local datastore of ``host`` for each local volume of ``vm``.

    Each goes to the one of the same entry, or else to the first with room. If that leaves one
    without room, all are packed tightly. One that fits nowhere gets the emptiest datastore.
    ``free_bytes`` is ``None`` for a datastore that admits no volumes. Datastores that were
    ``planned`` earlier are kept if they have room.
    """
    volumes = [volume for volume in vm.volumes if volume.host]
    if len(planned) == len(volumes):
        space = local_space(moved_to(vm, host, planned), cluster, filled=True)
        if all((free_bytes.get(name) or 0) > size for name, size in space.items()):
            return list(planned)
    needs = [volume.size_bytes for volume in volumes]
    if volumes and vm.volumes[0].host:
        needs[0] += swap_bytes(vm, cluster)
    largest_first = sorted(range(len(volumes)), key=lambda place: -needs[place])
    chosen = [""] * len(volumes)
    for is_tight in (False, True):
        left = {name: -math.inf if free is None else free for name, free in free_bytes.items()}
        for place in largest_first:
            same = f"{entry_of(volumes[place].datastore, volumes[place].host)}.{host}"
            roomy = [name for name, free in left.items() if free > needs[place]]
            if not roomy:
                chosen[place] = max(left, key=left.__getitem__)
            elif is_tight:
                chosen[place] = min(roomy, key=left.__getitem__)
            else:
                chosen[place] = same if same in roomy else roomy[0]
            left[chosen[place]] -= needs[place]
        if all(left[name] > 0 for name in chosen):
            break
    return chosen


def moved_to(vm: VmSpec, host: str, datastores: Sequence[str]) -> VmSpec:
    """Return ``vm`` with its local volumes on ``datastores`` of ``host``, one for each."""
    volumes = list(vm.volumes)
    places = [place for place, volume in enumerate(volumes) if volume.host]
    for place, datastore in zip(places, datastores, strict=False):
        volumes[place] = replace(volumes[place], datastore=datastore, host=host)
    return replace(vm, volumes=tuple(volumes))


def local_space(vm: VmSpec, cluster: ClusterSpec, *, filled: bool) -> Counter[str]:
    """Return the bytes that a running ``vm`` takes on local datastores, with its swap file.

    Thin volumes have their data of the launch, or else are ``filled``.
    """
    space = Counter[str]()
    for volume in vm.volumes:
        if volume.host:
            is_whole = filled or not volume.thin
            space[volume.datastore] += volume.size_bytes if is_whole else volume.data_bytes
    if (file := swap_file(vm, cluster)) and file.datastore in space:
        space[file.datastore] += file.size_bytes
    return space
