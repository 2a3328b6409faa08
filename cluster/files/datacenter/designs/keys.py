"""The table of what carries over to other hardware, and what is dropped with the old one.

Each key is tied to the parts with which it is dropped. A key that is tied to nothing carries over,
although the names in it may have to follow their VMs, clusters and datastores.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Flag, auto


class Part(Flag):
    """Part of a datacenter that is not taken along."""

    NOTHING = 0
    HOSTS = auto()
    ARRAYS = auto()
    #: Pools and local datastores.
    DISKS = auto()
    CLUSTERS = auto()
    PLATFORM = auto()
    #: The distributed switch, if VMs move to a datacenter that has its own.
    SWITCH = auto()
    #: The datacenter as a whole, if VMs move to another one.
    SITE = auto()
    #: Name and emulator settings of that datacenter. They say nothing of its VMs, so aren't listed.
    FILE = auto()


#: The parts that go with each value of ``replaces``.
REPLACED: Mapping[str, Part] = {
    "hosts": Part.HOSTS | Part.DISKS,
    "storage": Part.ARRAYS | Part.DISKS,
    "clusters": Part.CLUSTERS,
}

#: The reason for which a key is dropped with each part.
REASONS: Mapping[Part, str] = {
    Part.HOSTS: "the hosts are replaced",
    Part.ARRAYS: "the storage is replaced",
    Part.DISKS: "the storage is replaced",
    Part.PLATFORM: "the platform changes",
    Part.CLUSTERS: "the clusters are replaced",
    Part.SWITCH: "the new datacenter has its own switch",
    Part.SITE: "only VMs and the settings that refer to them are moved",
}


def _tied(part: Part, keys: str) -> dict[str, Part]:
    return dict.fromkeys(keys.split(), part)


def _kept(keys: str) -> dict[str, Part]:
    return _tied(Part.NOTHING, keys)


#: All keys of these mappings, by the path to the mapping. Lists on the way are not mentioned.
TIES: Mapping[str, Mapping[str, Part]] = {
    "": {
        **_kept("vms flavours memory_profiles services clients guest_clusters traffic"),
        **_kept("clusters storage unknown"),
        **_tied(Part.FILE, "base replaces datacenter platform seed speed starts_at"),
        **_tied(Part.FILE | Part.PLATFORM, "tick"),  # it depends on the heartbeat
        **_tied(Part.FILE, "hosts_per_actor hosts_per_process first_port data_plane"),
        **_tied(Part.HOSTS, "hosts"),
        **_tied(Part.PLATFORM | Part.SITE, "heartbeat vrm"),
        **_tied(Part.SWITCH, "networks security_groups"),
        **_tied(Part.SITE, "probes client_environment faults failure_rates alarms study"),
        **_tied(Part.SITE, "second_site site_groups"),
    },
    "clusters": {
        # ``ha`` becomes a setting of each VM.
        **_kept("name takes ha rules memory_overcommit"),
        **_tied(Part.CLUSTERS, "placement policy limits host_numa guest_numa"),
        **_tied(Part.CLUSTERS | Part.HOSTS, "cpu_baseline"),
        **_tied(
            Part.CLUSTERS | Part.PLATFORM,
            """drs power_management admission admission_counts isolation_response isolation_delay
            storage_fault storage_fault_delay unprotected_vms shutdown_policy quorum migration
            restarts_per_host restart_in_steps restart_timeout autostart_timeout autostart_gap
            protected_vms_per_host protected_vcpus_per_host""",
        ),
    },
    "clusters.quorum": {**_kept("watchdog"), **_tied(Part.HOSTS, "arbiter")},
    "clusters.power_management": {
        **_kept("automation aggressiveness"),
        **_tied(Part.HOSTS, "least_hosts"),
    },
    "storage": {
        # These are timers of HA, and have to suit the quorum of each cluster.
        **_tied(Part.PLATFORM | Part.CLUSTERS, "lease renewal"),
        **_tied(Part.ARRAYS, "arrays standby move_rate"),
        **_tied(Part.DISKS, "pools local"),
    },
    "networks": {
        **_kept("switches port_groups subnets mirrors"),
        **_tied(Part.HOSTS, "physical_switches firewalls"),
    },
    "vms": {
        **_kept(
            """name cluster count first flavour flavours vcpus mhz memory workload cpu start boot
            shutdown virtualization volumes ha autostart autostart_delay restart_priority
            memory_profile memory_used nics gpu gpu_shared gpu_load created_at deleted_at disk
            disk_device hibernation fault_tolerance memory_reservation numa guest auto_scale
            disk_timeout boot_needs boot_needs_timeout container"""
        ),
        # A VM that belongs to its host is dropped as a whole.
        **_tied(Part.HOSTS, "initial_host pinned_to belongs_to_host"),
        **_tied(Part.PLATFORM, "on_guest_fault"),
        **_tied(Part.SITE, "program"),
    },
    "vms.numa": {**_kept("virtual_nodes"), **_tied(Part.HOSTS, "nodes cpus")},
    "vms.volumes": _kept("size datastore thin qos disk"),
    "vms.nics": {
        **_kept("network kind queues"),
        **_tied(Part.SWITCH, "port_group address ip_mac_binding security_groups"),
    },
    "unknown": {
        **_kept("other_clusters shared_services autostart containers memory_used"),
        # These stay for the datastores that stay.
        **_kept("capacity datastore shared_datastores"),
        **_tied(Part.HOSTS, "rack initial_host mhz host_memory"),
        **_tied(Part.ARRAYS, "array type"),
        **_tied(Part.DISKS, "vsan replication copies preferred_host cluster_vms"),
        **_tied(Part.CLUSTERS, "ha no_ha"),
        **_tied(Part.CLUSTERS | Part.PLATFORM, "storage_fault"),
        **_tied(Part.CLUSTERS | Part.PLATFORM | Part.HOSTS, "qdevice"),
        **_tied(Part.PLATFORM | Part.SITE, "manager shared_vcenter"),
    },
}
