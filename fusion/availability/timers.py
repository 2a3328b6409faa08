"""The line of every answer that says whose timers it used."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from fusion.availability.assumed_values import DEMO, assumed_values
from fusion.policy.availability.admission import keeps_room
from fusion.settings.guest_defaults import guest_defaults
from fusion.settings.platforms import NO_PLATFORM, PLATFORMS, default_s, defaults_of
from fusion.spec import Datacenter
from fusion.storage.pool_notes import pool_notes
from fusion.units import format_duration, parse_duration


def timers_of(datacenter: Datacenter) -> str:
    """Return one sentence, without a full stop, on the platform, the keys that differ from its
    defaults, and the boot times.
    """
    sentence = _of_site(datacenter)
    second = datacenter.second_site
    if second is not None and (there := _of_site(second.datacenter, datacenter)) != sentence:
        return f"{sentence}; at site {second.datacenter.name}, {there}"
    return sentence


def timers_and_storage(datacenter: Datacenter, more: Sequence[str] = ()) -> str:
    """Return the sentence on timers, what is assumed of pools, and ``more`` clauses."""
    second = datacenter.second_site
    arrays = (*datacenter.arrays, *(second.datacenter.arrays if second else ()))
    return "; ".join((timers_of(datacenter), *pool_notes(arrays), *more))


def default_timers(platform: str, changed: Sequence[str] = ()) -> str:
    """Return the sentence on timers for a file without boot times that has ``changed`` keys."""
    hosts = _boots("hosts", [default_s(platform, "hosts.boot")], assumed=1)
    guests = _boots("guests", [guest_defaults(platform).boot_s], assumed=1)
    return f"{_whose(platform, changed)}; {hosts}, and {guests}"


def whose_timers(site: Datacenter) -> str:
    """Return a word or two for the sentence on timers: ``proxmox``, ``changed demo``."""
    whose = "demo" if site.platform == NO_PLATFORM else site.platform
    is_changed = not _timers(site).keys().isdisjoint(_changed(site))
    return f"changed {whose}" if is_changed else whose


def _of_site(site: Datacenter, first: Datacenter | None = None) -> str:
    """Return the sentence of one site. Without VMs of its own, it boots those of the ``first``."""
    owner = site if site.vms else first or site
    hosts_s = [host.boot_s for host in site.hosts]
    guests_s = [vm.spec.boot_s for vm in owner.vms] or [site.guest_defaults.boot_s]
    hosts = _boots("hosts", hosts_s, len(assumed_values(site, "hosts.boot")))
    guests = _boots("guests", guests_s, len(assumed_values(owner, "vms.boot")) if owner.vms else 1)
    return f"{_whose(site.platform, _changed(site))}; {hosts}, and {guests}"


def _changed(site: Datacenter) -> list[str]:
    found, defaults = _timers(site) | _responses(site), defaults_of(site.platform)
    usual = {key: own.pop() for key, own in _timers(DEMO).items()}
    usual |= {key: _comparable(defaults[key].value) for key in found if key in defaults}
    return [key for key, values in found.items() if key in usual and values - {usual[key]}]


def _whose(name: str, changed: Sequence[str]) -> str:
    if name == NO_PLATFORM:
        whose = "demo timers"
    elif (lease := PLATFORMS[name].defaults["storage.lease"]).is_assumed:
        remark = "" if "storage.lease" in changed else f" (with an assumed lease of {lease.value})"
        whose = f"{PLATFORMS[name].title}'s{remark}"
    else:
        election = format_duration(PLATFORMS[name].election_s)
        whose = f"{PLATFORMS[name].title}'s (plus {election} if the HA master is lost)"
    if changed:
        whose += f", except for {', '.join(key.removeprefix('clusters.') for key in changed)}"
    return f"timers are {whose}"


def _boots(who: str, times_s: Sequence[float], assumed: int) -> str:
    """Return a clause on boot times. ``assumed`` counts those that the file does not state."""
    remark = " (assumed)" if assumed == len(times_s) else " (partly assumed)"
    return f"{who} boot in {boot_span(times_s)}{remark if assumed else ''}"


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
        "clusters.restart_timeout": {each.restart_timeout_s for each in site.clusters},
        "clusters.autostart_timeout": {each.autostart_timeout_s for each in site.clusters},
        "clusters.autostart_gap": {each.autostart_gap_s for each in site.clusters},
        "clusters.unprotected_vms": {each.unprotected_vms for each in site.clusters},
        "clusters.shutdown_policy": {each.shutdown_policy for each in site.clusters},
        "clusters.admission_counts": {
            each.admission.counts for each in site.clusters if keeps_room(each)
        },
        "clusters.memory_overcommit.restart_ratio": {
            each.restart_ratio or each.memory_ratio for each in site.clusters
        },
        "vms.on_guest_fault": {vm.spec.on_guest_fault for vm in site.vms},
        "vrm.needed_for_ha": {site.manager.needed_for_ha},
    }


def _comparable(value: object) -> object:
    """Return a default with times in seconds; of a quorum, its watchdog."""
    if isinstance(value, Mapping):
        value = value.get("watchdog")
    return parse_duration(value) if isinstance(value, str) and value[0].isdigit() else value


def boot_span(times_s: Collection[float]) -> str:
    """Return the range of boot times: ``10s``, ``10s to 1m``."""
    ends_s = min(times_s, default=0.0), max(times_s, default=0.0)
    return " to ".join(dict.fromkeys(map(format_duration, ends_s)))
