"""Expansion of guest memory and migration to their specifications."""

from __future__ import annotations

import math

from cluster.files.datacenter.schema import migration_schema as shape
from cluster.files.datacenter.schema import schema, vm_schema
from cluster.files.datacenter.schema.host_schema import DEFAULT_MIGRATION_BPS, HostGroup, Nic
from fusion.hosts.memory.profiles import PROFILES
from fusion.settings.guest_defaults import guest_defaults
from fusion.settings.guest_memory import FileProfile, GuestMemory, Mix, WriteSet
from fusion.settings.migration import (
    AdaptiveRate,
    Compression,
    MigrationSettings,
    NoConvergence,
)


def memory(file: schema.DatacenterFile, group: vm_schema.VmGroup, memory_bytes: int) -> GuestMemory:
    """Return the memory of a VM of ``group`` with ``memory_bytes``. Its profile must exist.

    Raises ``InvalidInput`` if it uses more than that.
    """
    name, used = group.memory_profile, group.memory_used
    profile = file_profile(file, name) if name in file.memory_profiles else PROFILES[name]
    found = profile.of(memory_bytes)
    return found if used is None else found.using(used.of(memory_bytes), memory_bytes)


def used_memory(
    file: schema.DatacenterFile, group: vm_schema.VmGroup, memory_bytes: int
) -> GuestMemory:
    """Return ``memory`` with the platform's default for its used part."""
    return guest_defaults(file.platform).with_use(
        memory(file, group, memory_bytes), memory_bytes, has_profile="memory_profile" in group.given
    )


def link_bps(nic: Nic, group: HostGroup) -> float:
    """Return the speed of a NIC. Unless it is stated, it suffices for ``migration_network``."""
    if "link" in nic.given or not nic.carries_migrations or group.migration_network == math.inf:
        return nic.link
    return max(nic.link, group.migration_network or 0.0)


def migration_bps(group: HostGroup, *, has_switch: bool) -> float:
    """Return the bandwidth that the migrations of a host in ``group`` share.

    They use the first NIC that carries them. A switch can move them to another, and limits them to
    the one in use.
    """
    nics = [nic for nic in group.nics if nic.carries_migrations]
    if not nics or not (has_switch or "link" in nics[0].given):
        return group.migration_network or DEFAULT_MIGRATION_BPS
    links_bps = [link_bps(nic, group) for nic in nics]
    return min(group.migration_network or math.inf, max(links_bps) if has_switch else links_bps[0])


def file_profile(file: schema.DatacenterFile, name: str) -> FileProfile:
    own = file.memory_profiles[name]
    guest = GuestMemory(
        profile=name,
        zero_share=own.zero,
        mix=mix(own.mix),
        write_sets=tuple(
            WriteSet(each.set.size_bytes, each.rate, each.order == "sequential")
            for each in own.writes
        ),
        idle_share=own.idle,
        idle_need=own.idle_need,
        busy_need=own.busy_need,
        intensity=own.intensity,
    )
    return FileProfile(guest, tuple(each.set.share for each in own.writes))


def mix(entry: shape.MemoryMix) -> Mix:
    return Mix(repetitive=entry.repetitive, text=entry.text, code=entry.code, random=entry.random)


def migration(entry: shape.Migration) -> MigrationSettings:
    rate = entry.rate
    return MigrationSettings(
        compression=Compression(entry.compression),
        compression_threads=entry.threads,
        downtime_s=entry.downtime,
        rounds=entry.rounds,
        sent_share=entry.sent_limit,
        no_convergence=NoConvergence(entry.no_convergence),
        skip_hot=entry.skip_hot,
        rate=None if rate is None else AdaptiveRate(rate.floor, rate.step, rate.ceiling),
        per_host=entry.per_host,
        per_cluster=entry.per_cluster or 0,
        stream_bps=0.0 if entry.stream in (None, math.inf) else entry.stream,
        overhead_s=entry.overhead,
    )
