"""The line of every answer that says whose timers it used."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from fusion.availability.platforms import PLATFORMS
from fusion.spec import ClusterSpec, Datacenter
from fusion.storage.pool_notes import pool_notes
from fusion.units import format_duration, parse_duration

#: Boot time of a guest whose file names none.
GUEST_BOOT_S = 10.0

#: A datacenter with the emulator's own defaults.
_OWN = Datacenter("own", (ClusterSpec("own"),), ())


def timers_of(datacenter: Datacenter) -> str:
    """Return one sentence, without a full stop, on the platform, the keys that differ from its
    defaults, and the boot times.
    """
    sentence = _of_site(datacenter)
    second = datacenter.second_site
    if second is not None and (there := _of_site(second.datacenter, datacenter)) != sentence:
        return f"{sentence}; at site {second.datacenter.name}, {there}"
    return sentence


def timers_and_storage(datacenter: Datacenter) -> str:
    """Return the sentence on timers, and what is assumed or not modelled of the datastores."""
    second = datacenter.second_site
    arrays = (*datacenter.arrays, *(second.datacenter.arrays if second else ()))
    return "; ".join((timers_of(datacenter), *pool_notes(arrays)))


def default_timers(platform: str, changed: Sequence[str] = ()) -> str:
    """Return the sentence on timers for a file without boot times that has ``changed`` keys."""
    hosts_s = _defaults(platform).get("hosts.boot", 0.0)
    return _sentence(platform, changed, [hosts_s], [GUEST_BOOT_S])


def _of_site(site: Datacenter, first: Datacenter | None = None) -> str:
    """Return the sentence of one site. Without VMs of its own, it boots those of the ``first``."""
    usual = {key: own.pop() for key, own in _timers(_OWN).items()} | _defaults(site.platform)
    found = _timers(site) | _responses(site)
    changed = [key for key, values in found.items() if key in usual and values - {usual[key]}]
    guests_s = {vm.spec.boot_s for vm in site.vms or (first or site).vms} or {GUEST_BOOT_S}
    return _sentence(site.platform, changed, {host.boot_s for host in site.hosts}, guests_s)


def _sentence(
    name: str, changed: Sequence[str], hosts_s: Collection[float], guests_s: Collection[float]
) -> str:
    platform, whose = PLATFORMS.get(name), "the emulator's own"
    if platform is not None and "storage.lease" in platform.defaults:
        whose = f"those of {platform.title} (without the election of a new master)"
    elif platform is not None:
        whose += f" (no source for those of {platform.title} was found)"
    if changed:
        whose += f", except for {', '.join(key.removeprefix('clusters.') for key in changed)}"
    return (
        f"timers are {whose}; hosts are assumed to boot in {_span(hosts_s)}, and guests in "
        f"{_span(guests_s)}"
    )


def _timers(site: Datacenter) -> dict[str, set[object]]:
    """Return the values of the keys that time a failover on every platform."""
    return {
        "heartbeat.interval": {site.heartbeat_interval_s},
        "heartbeat.misses": {site.heartbeat_misses},
        "heartbeat.detector": {site.detector},
        "storage.lease": {site.lease_s},
        "clusters.quorum": {each.quorum and each.quorum.watchdog_s for each in site.clusters},
        "clusters.isolation_delay": {each.isolation_delay_s for each in site.clusters},
        "clusters.storage_fault_delay": {each.storage_fault_delay_s for each in site.clusters},
    }


def _responses(site: Datacenter) -> dict[str, set[object]]:
    """Return the values of the keys that are named only if the platform has a default."""
    return {
        "storage.renewal": {site.renewal_s},
        "clusters.restarts_per_host": {each.restarts_per_host for each in site.clusters},
        "clusters.unprotected_vms": {each.unprotected_vms for each in site.clusters},
        "clusters.memory_overcommit.restart_ratio": {
            each.restart_ratio or each.memory_ratio for each in site.clusters
        },
        "vms.on_guest_fault": {vm.spec.on_guest_fault for vm in site.vms},
        "vrm.needed_for_ha": {site.manager.needed_for_ha},
    }


def _defaults(platform: str) -> dict[str, Any]:
    """Return the defaults of a platform with times in seconds; of a quorum, its watchdog."""
    defaults = PLATFORMS[platform].defaults if platform in PLATFORMS else {}
    return {key: _comparable(default.value) for key, default in defaults.items()}


def _comparable(value: object) -> object:
    if isinstance(value, Mapping):
        value = value.get("watchdog")
    return parse_duration(value) if isinstance(value, str) and value[0].isdigit() else value


def _span(times_s: Collection[float]) -> str:
    ends_s = min(times_s, default=0.0), max(times_s, default=0.0)
    return " to ".join(dict.fromkeys(map(format_duration, ends_s)))
