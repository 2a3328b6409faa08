"""Defaults of real platforms for the keys of a datacenter file, each with its source.

A platform is nothing but this table: the loader fills in the keys that a file leaves out, and no
role tests the name.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fusion.base.not_modelled import not_modelled
from fusion.errors import InvalidInput

#: Value of the key ``platform`` for the emulator's own defaults.
NO_PLATFORM = "none"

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


@dataclass(frozen=True, slots=True)
class Default:
    """A value as a file would write it."""

    value: object
    source: str


@dataclass(frozen=True, slots=True)
class Platform:
    """A product, and its ``defaults`` by the path of their keys."""

    title: str
    defaults: Mapping[str, Default]
    #: Keys for which the product has no setting. A file may write them, but no remedy does.
    lacks: tuple[str, ...] = ()
    #: Whether it refuses VMs whose configured memory does not fit on a host.
    limits_configured_memory: bool = True


PLATFORMS: Mapping[str, Platform] = {
    "vsphere": Platform(
        "vSphere",
        {
            "storage.lease": Default("30s", _DEEPDIVE),
            "storage.renewal": Default("3s", _DEEPDIVE),
            "heartbeat.misses": Default(10, _DEEPDIVE),
            "clusters.restarts_per_host": Default(32, _DEEPDIVE),
            "clusters.isolation_delay": Default("60s", _DEEPDIVE),
            "clusters.storage_fault_delay": Default("320s", _DEEPDIVE),
            "clusters.unprotected_vms": Default("keep", ASSUMED),
            "clusters.admission_counts": Default("reservations", _AVAILABILITY),
            "clusters.memory_overcommit": Default({"ratio": 1}, ASSUMED),
            "clusters.memory_overcommit.restart_ratio": Default(3, ASSUMED),
            "clusters.migration.compression": Default("none", ASSUMED),
            "hosts.boot": Default("5m", ASSUMED),
            "vms.on_guest_fault": Default("leave", _EXPORT),
            "vrm.needed_for_ha": Default(False, _AVAILABILITY),
        },
        limits_configured_memory=False,
    ),
    "proxmox": Platform(
        "Proxmox VE",
        {
            "storage.lease": Default("125s", _SIMULATOR),
            "storage.renewal": Default("5s", _SIMULATOR),
            "clusters.restarts_per_host": Default(1000, ASSUMED),
            "clusters.restart_timeout": Default("60s", ASSUMED),
            "clusters.autostart_timeout": Default("0s", _MANAGER),
            "clusters.quorum": Default({"watchdog": "60s"}, _MANUAL),
            "clusters.unprotected_vms": Default("keep", _MANUAL),
            "clusters.shutdown_policy": Default("conditional", _MANUAL),
            "clusters.migration.compression": Default("none", _TASK_LOGS),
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
            "clusters.restarts_per_host",
            "clusters.storage_fault",
            "clusters.storage_fault_delay",
            "vms.fault_tolerance",
            "vms.restart_priority",
            "vrm.standby",
        ),
        limits_configured_memory=False,
    ),
    "fusioncompute": Platform(
        "FusionCompute",
        {
            "hosts.boot": Default("5m", ASSUMED),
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


def has_setting(platform: str, key: str) -> bool:
    """Return whether operators of ``platform`` can change what ``key`` stands for."""
    return platform not in PLATFORMS or key not in PLATFORMS[platform].lacks


def limits_configured_memory(platform: str) -> bool:
    """Return whether the configured memory of VMs has to fit on the hosts of ``platform``."""
    return platform not in PLATFORMS or PLATFORMS[platform].limits_configured_memory


def needs_quorum(platform: str) -> bool:
    """Return whether clusters of ``platform`` have a quorum by default."""
    return platform in PLATFORMS and "clusters.quorum" in PLATFORMS[platform].defaults
