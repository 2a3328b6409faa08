"""Defaults of real platforms for the keys of a datacenter file, each with its source.

A platform is nothing but this table: the loader fills in the keys that a file leaves out, and no
role tests the name. ``platform: none`` has no table. It keeps the defaults of the schema, which are
the quick *demo timers*.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from fusion.base.not_modelled import not_modelled
from fusion.errors import InvalidInput
from fusion.units import parse_duration

#: Values of the key ``platform``: for the demo timers, and in a file without that key.
NO_PLATFORM: Final = "none"
DEFAULT_PLATFORM: Final = "fusioncompute"

ARRAY_BOOT_KEY = "storage.arrays.boot"
ARRAY_TAKEOVER_KEY = "storage.arrays.takeover"
MEMORY_USED_KEY = "vms.memory_used"
TAKEOVER_KEY = "services.needs.takeover"

ASSUMED = "assumed"
_DEEPDIVE = "vSphere HA Deepdive"
_AVAILABILITY = "vSphere Availability guide"
_EXPORT = "a real RVTools export"
_MANUAL = "Proxmox VE manual"
_API = "Proxmox VE API reference"
_SIMULATOR = "pve-ha-manager 5.2.0 test simulator"
_MANAGER = "pve-manager source code"
_TASK_LOGS = f"{ASSUMED} from published migration logs"
_SDK = "Java SDK for FusionCompute R6"
_BOOT_LOGS = f"{ASSUMED} from published boot logs, which show 20 s to 4 min"
_CONTAINER_TEST = f"{ASSUMED} from a published migration with 11.65 s of downtime"
_OUTAGE = f"{ASSUMED} from a published outage report"
_RELATIVES = f"{ASSUMED} from FusionCloud 6.3 and XCP-ng"
_HEALTH_CHECKS = f"{ASSUMED} from the health checks of SQL Server, Patroni and HAProxy"


@dataclass(frozen=True, slots=True)
class Default:
    """A value as a file would write it. It yields to the key ``unless`` in the same entry."""

    value: object
    source: str
    unless: str = ""

    def __str__(self) -> str:
        return json.dumps(self.value).replace('"', "")

    @property
    def is_assumed(self) -> bool:
        return self.source.startswith(ASSUMED)


@dataclass(frozen=True, slots=True)
class Platform:
    """A product, and its ``defaults`` by the path of their keys."""

    title: str
    defaults: Mapping[str, Default]
    #: Keys for which the product has no setting. A file may write them, but no remedy does.
    lacks: tuple[str, ...] = ()
    #: Whether it refuses VMs whose configured memory does not fit on a host.
    limits_configured_memory: bool = True
    #: Time for the election of a new HA master, from the source of its ``storage.lease``.
    election_s: float = 0.0


#: Typical values of hardware, guests and applications, which every platform starts from.
TYPICAL: Mapping[str, Default] = {
    "vms.boot": Default("60s", _BOOT_LOGS),
    "vms.shutdown": Default("30s", ASSUMED),
    MEMORY_USED_KEY: Default("80%", _TASK_LOGS, unless="memory_profile"),
    "vms.disk_timeout": Default("never", ASSUMED),
    "hosts.boot": Default("5m", _OUTAGE),
    ARRAY_BOOT_KEY: Default("5m", _OUTAGE),
    ARRAY_TAKEOVER_KEY: Default("15s", f"{ASSUMED} from reports, which show seconds to 3 min"),
    "clusters.migration.stream": Default("15Gbit/s", f"{ASSUMED} from vMotion", unless="rate"),
    "clusters.migration.overhead": Default("5s", _TASK_LOGS),
    TAKEOVER_KEY: Default(
        {"primary": "30s", "any": "5s", "at_least": "5s", "majority": "2s"}, _HEALTH_CHECKS
    ),
    "guest_clusters.takeover": Default("30s", ASSUMED),
}

#: Values that replace the typical ones for a VM with ``container``.
OF_CONTAINERS: Mapping[str, Default] = {
    "vms.boot": Default("5.5s", _CONTAINER_TEST),
    "vms.shutdown": Default("6s", _CONTAINER_TEST),
}

PLATFORMS: Mapping[str, Platform] = {
    "vsphere": Platform(
        "vSphere",
        {
            **TYPICAL,
            "storage.lease": Default("30s", _DEEPDIVE),
            "storage.renewal": Default("3s", _DEEPDIVE),
            "heartbeat.misses": Default(10, _DEEPDIVE),
            "clusters.restarts_per_host": Default(32, _DEEPDIVE),
            "clusters.isolation_delay": Default("60s", _DEEPDIVE),
            "clusters.storage_fault_delay": Default("320s", _DEEPDIVE),
            "clusters.unprotected_vms": Default("keep", ASSUMED),
            "clusters.admission_counts": Default("reservations", _AVAILABILITY),
            "clusters.memory_overcommit": Default({"counts": "used"}, ASSUMED),
            "clusters.memory_overcommit.restart_ratio": Default(3, ASSUMED),
            "clusters.migration.compression": Default("none", ASSUMED),
            "clusters.drs.interval": Default("60s", "VMware's description of DRS in vSphere 7"),
            "vms.disk_timeout": Default("180s", f"{ASSUMED} from VMware Tools", unless="program"),
            "vms.on_guest_fault": Default("leave", _EXPORT),
            "vrm.needed_for_ha": Default(False, _AVAILABILITY),
        },
        limits_configured_memory=False,
        election_s=17.0,
    ),
    "proxmox": Platform(
        "Proxmox VE",
        {
            **TYPICAL,
            "storage.lease": Default("125s", _SIMULATOR),
            "storage.renewal": Default("5s", _SIMULATOR),
            "clusters.restarts_per_host": Default(1000, ASSUMED),
            "clusters.restart_timeout": Default("60s", ASSUMED),
            "clusters.autostart_timeout": Default("0s", _MANAGER),
            "clusters.autostart_gap": Default("3s", _MANAGER),
            "clusters.quorum": Default({"watchdog": "60s"}, _MANUAL),
            "clusters.unprotected_vms": Default("keep", _MANUAL),
            "clusters.shutdown_policy": Default("conditional", _MANUAL),
            "clusters.migration.compression": Default("none", _TASK_LOGS),
            "clusters.migration.stream": Default("4Gbit/s", _TASK_LOGS, unless="rate"),
            "clusters.migration.overhead": Default("9s", _TASK_LOGS),
            "hosts.boot": Default("2m", ASSUMED),
            "vms.on_guest_fault": Default("leave", _API),
            "vrm.needed_for_ha": Default(False, _MANUAL),
        },
        lacks=(
            "clusters.isolation_delay",
            "clusters.isolation_response",
            "clusters.restart_in_steps",
            "clusters.autostart_timeout",
            "clusters.autostart_gap",
            "clusters.restarts_per_host",
            "clusters.storage_fault",
            "clusters.storage_fault_delay",
            "vms.fault_tolerance",
            "vms.restart_priority",
            "vrm.standby",
        ),
        limits_configured_memory=False,
        election_s=60.0,
    ),
    "fusioncompute": Platform(
        "FusionCompute",
        {
            **TYPICAL,
            "storage.lease": Default("60s", _RELATIVES),
            "clusters.migration.compression": Default("zstd", f"{ASSUMED} from the white paper"),
            "vms.on_guest_fault": Default("leave", _SDK),
            "vrm.needed_for_ha": Default(True, _SDK),
        },
    ),
}


def platform_named(written: str) -> str:
    """Return the value of the key ``platform`` for a name in any case. Raises ``InvalidInput``."""
    name = written.lower()
    if name not in (*PLATFORMS, NO_PLATFORM):
        hint = not_modelled(name) or f"use {', '.join(PLATFORMS)} or {NO_PLATFORM}"
        raise InvalidInput(f"unknown platform {written!r}; {hint}")
    return name


def defaults_of(platform: str, *, container: bool = False) -> Mapping[str, Default]:
    """Return the defaults of ``platform`` by the path of their keys."""
    defaults = PLATFORMS[platform].defaults if platform in PLATFORMS else {}
    return {**defaults, **OF_CONTAINERS} if container and defaults else defaults


def default_of(platform: str, key: str, otherwise: object = None) -> Any:
    """Return the default of ``platform`` for ``key``, or ``otherwise`` if it has none."""
    default = defaults_of(platform).get(key)
    return otherwise if default is None else default.value


def default_s(platform: str, key: str, otherwise_s: float = 0.0) -> float:
    """Return ``default_of`` a key that is a duration."""
    return parse_duration(default_of(platform, key, otherwise_s))


def default_takeover_s(platform: str, kind: str) -> float:
    """Return the takeover time of a service's group of this ``kind``, such as ``primary``."""
    return parse_duration(default_of(platform, TAKEOVER_KEY, {}).get(kind, 0.0))


def has_setting(platform: str, key: str) -> bool:
    """Return whether operators of ``platform`` can change what ``key`` stands for."""
    return platform not in PLATFORMS or key not in PLATFORMS[platform].lacks


def limits_configured_memory(platform: str) -> bool:
    """Return whether the configured memory of VMs has to fit on the hosts of ``platform``."""
    return platform not in PLATFORMS or PLATFORMS[platform].limits_configured_memory


def election_s(platform: str) -> float:
    """Return the time by which restarts are later if the lost host was the HA master."""
    return PLATFORMS[platform].election_s if platform in PLATFORMS else 0.0


def needs_quorum(platform: str) -> bool:
    """Return whether clusters of ``platform`` have a quorum by default."""
    return "clusters.quorum" in defaults_of(platform)
