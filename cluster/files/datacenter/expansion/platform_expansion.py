"""Defaults of a file's platform, for the keys that the file leaves out.

A datacenter file emulates a real platform, such as ``platform: vsphere``. A platform is a table of
defaults by *path*. Where a path leads through a list, it stands for each entry of the list:

    path and default      file as written                    file with the platform
    hosts.boot: 5m        hosts:                             hosts:
                            - {name: a}                        - {name: a, boot: 5m}
                            - {name: b, boot: 90s}             - {name: b, boot: 90s}

The file is a tree of entries. An entry has an attribute for each possible key, and ``given`` names
the keys that were set. ``changed`` returns a copy in which the changed keys are given as well. So
only the file as written shows what the user has chosen, and ``written_keys`` records that.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Any

from cluster.files.datacenter.expansion.plan import HostPlan, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import (
    RENEWALS_PER_LEASE,
    datastores_stating_used,
    lease_and_renewal_s,
)
from cluster.files.datacenter.schema.schema import DatacenterFile, Heartbeat
from cluster.files.datacenter.schema.storage_schema import Storage
from cluster.files.datacenter.schema.vm_schema import VmGroup
from fusion.availability.assumed_values import ASKED_KEYS
from fusion.availability.written_keys import USED_KEY, takeover_key, written_key
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.settings.platforms import (
    ARRAY_BOOT_KEY,
    ARRAY_TAKEOVER_KEY,
    MEMORY_USED_KEY,
    OF_CONTAINERS,
    PLATFORMS,
    TAKEOVER_KEY,
    Default,
    default_of,
    defaults_of,
)

#: Keys whose defaults mean something else than the same value in a file. Expansions apply these.
_NOT_FILLED_IN = (ARRAY_BOOT_KEY, ARRAY_TAKEOVER_KEY, MEMORY_USED_KEY, TAKEOVER_KEY)


def with_platform(file: DatacenterFile) -> DatacenterFile:
    """Return ``file`` with the defaults of its platform; written keys win."""
    defaults = defaults_of(file.platform)
    if not defaults:
        return file
    filled = file.changed(vms=list(_with_container_timers(file))) if file.vms else file
    for path, default in defaults.items():
        if path not in _NOT_FILLED_IN:
            filled = _with_default(filled, path.split("."), default)
    return filled.changed(
        storage=_fitted_storage(filled, written=file),
        heartbeat=_fitted_heartbeat(filled, written=file),
    )


def containers_of(file: DatacenterFile) -> Sequence[str]:
    """Return the VMs that are marked as containers outside their own entries."""
    return file.unknown.containers if file.unknown else ()


def _with_container_timers(file: DatacenterFile) -> Iterator[VmGroup]:
    marked = set(containers_of(file))
    for group in file.vms:
        filled = group
        for path, default in (
            OF_CONTAINERS.items() if group.container or group.name in marked else ()
        ):
            filled = _with_default(filled, path.split(".")[1:], default)
        yield filled


def guest_fault_response(platform: str) -> GuestFaultResponse:
    """Return the response to a failed guest for VMs that are created later, and name none."""
    response = default_of(platform, "vms.on_guest_fault", VmGroup.on_guest_fault)
    return GuestFaultResponse(response)


def written_keys(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: Sequence[VmPlan]
) -> tuple[str, ...]:
    """Return the keys that the user has written, such as ``storage.lease`` or ``hosts.b.boot``.

    Only two kinds are recorded: keys for which any platform has a default, since a change of the
    platform must keep them, and keys whose default is an assumption that results point out.

    ``file`` is as written. ``hosts`` and ``vms`` have the names in each of its groups, in order.
    """
    # The lists of the file. Each of their entries comes with the names of all that it defines.
    lists: dict[str, Sequence[tuple[Any, Sequence[str]]]] = {
        "clusters": [(each, [each.name]) for each in file.clusters],
        "hosts": [(group, plan.names) for group, plan in zip(file.hosts, hosts, strict=False)],
        "vms": [(group, plan.names) for group, plan in zip(file.vms, vms, strict=False)],
        "storage.arrays": [(each, [each.name]) for each in file.storage.arrays],
        "storage.pools": [(each, [each.name]) for each in file.storage.pools],
        "guest_clusters": [(each, [each.name]) for each in file.guest_clusters],
        "services": [(each, [each.name]) for each in file.services],
    }
    platform_paths = (path for platform in PLATFORMS.values() for path in platform.defaults)
    keys = list(_written_takeovers(file))
    keys += (written_key(USED_KEY, name) for name in sorted(datastores_stating_used(file.storage)))
    for path in (it for it in dict.fromkeys((*platform_paths, *ASKED_KEYS)) if it != TAKEOVER_KEY):
        list_path = next((each for each in lists if path.startswith(f"{each}.")), None)
        if list_path is not None:
            path_in_entry = path.removeprefix(f"{list_path}.")
            for entry, names in lists[list_path]:
                if _is_written(entry, path_in_entry):
                    keys += (f"{list_path}.{name}.{path_in_entry}" for name in names)
        elif _is_written(file, path):
            keys.append(path)
    return tuple(keys)


def _written_takeovers(file: DatacenterFile) -> Iterator[str]:
    for service in file.services:
        for row, group in enumerate((*service.needs, *service.wants)):
            if group.takeover is not None:
                yield takeover_key(service.name, row)


def _is_written(entry: Any, path: str) -> bool:
    """Return whether ``entry`` has all keys along ``path``, which leads through no list."""
    key, _, rest = path.partition(".")
    if entry is None or key not in entry.given:
        return False
    return not rest or _is_written(getattr(entry, key), rest)


def _with_default(entry: Any, path: Sequence[str], default: Default) -> Any:
    """Return an entry, or a list of entries, with ``default`` wherever ``path`` is not given."""
    if entry is None:  # the file has switched these settings off
        return None
    if isinstance(entry, list):
        return [_with_default(each, path, default) for each in entry]
    key, *rest = path
    if rest:
        return entry.changed(**{key: _with_default(getattr(entry, key), rest, default)})
    if key in entry.given or default.unless in entry.given:
        return entry
    parse = entry.reader(key)  # a default is in the form of a file, such as "5m"
    return entry.changed(**{key: parse(default.value)})


def _fitted_heartbeat(filled: DatacenterFile, written: DatacenterFile) -> Heartbeat:
    """Return the heartbeat settings, with the platform's ``misses`` fitted to the interval.

    A platform counts the misses of heartbeats that come every second. With a longer interval, fewer
    misses take the same time. There are never fewer than without a platform.
    """
    heartbeat = filled.heartbeat
    if "misses" in written.heartbeat.given:
        return heartbeat
    misses_in_same_time = math.ceil(heartbeat.misses / heartbeat.interval)
    misses_without_platform = Heartbeat.misses
    misses = min(max(misses_in_same_time, misses_without_platform), heartbeat.misses)
    return heartbeat.changed(misses=misses)


def _fitted_storage(filled: DatacenterFile, written: DatacenterFile) -> Storage:
    """Return the storage settings, with the platform's timers fitted to the written ones.

    Hosts renew their leases on volumes at an interval. If the file leaves out either time, a lease
    has to last for ``RENEWALS_PER_LEASE`` renewals, so that one late renewal does not end it.
    """
    lease_s, renewal_s = lease_and_renewal_s(filled)
    if written.storage.lease is None:
        # Slow heartbeats stretch the renewals, as they do without a platform.
        _, renewal_without_platform_s = lease_and_renewal_s(written)
        renewal_s = max(renewal_s, renewal_without_platform_s)
        lease_s = max(lease_s, RENEWALS_PER_LEASE * renewal_s)
    elif written.storage.renewal is None:
        renewal_s = min(renewal_s, lease_s / RENEWALS_PER_LEASE)
    return filled.storage.changed(lease=lease_s, renewal=renewal_s)
