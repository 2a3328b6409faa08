"""Classification of every setting of a datacenter by what it means for the split into cells.

A new field of ``Datacenter``, ``ClusterSpec`` or ``VmSpec`` needs an entry here, and a test insists
on it. Until it has one, any value but its default keeps all clusters together.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import MISSING, Field, fields
from typing import Any, NamedTuple

from fusion.spec import ClusterSpec, Datacenter, VmSpec


class FieldClasses(NamedTuple):
    """Names of the fields of one class, by their effect on other clusters."""

    #: They act within one cluster, or alike on all. A cell keeps them as they are.
    independent: str
    #: They can join some clusters; see ``couplings``. A cell keeps only its own entries.
    coupling: str = ""
    #: Any value but the default keeps all clusters together.
    joining_all: str = ""


CLASSES: Mapping[type, FieldClasses] = {
    Datacenter: FieldClasses(
        independent="""
            name seed speed tick_s heartbeat_interval_s heartbeat_misses first_port detector lease_s
            renewal_s move_bytes_s sample starts_at failure_rates faults notes study alarms
            standby_vrm platform on_guest_fault memory_profiles starts_overfull packs_automatically
            written_keys unknowns guest_defaults
        """,
        coupling="""
            clusters hosts vms arrays clients services guest_clusters network traffic manager
            hosts_per_actor separate_hosts
        """,
        joining_all="second_site site_groups host_history programs process_numbers",
    ),
    ClusterSpec: FieldClasses(
        independent="""
            name placement ha cpu_baseline admission isolation_response storage_fault
            restarts_per_host protected_vms_per_host protected_vcpus_per_host migration
            power rules isolation_delay_s storage_fault_delay_s unprotected_vms quorum
            counts_used_memory restart_in_steps restart_timeout_s autostart_timeout_s
            shutdown_policy autostart_gap_s
        """,
        coupling="balancing memory_overcommit memory_ratio restart_ratio",
        joining_all="policy",  # the user's code sees all hosts
    ),
    VmSpec: FieldClasses(
        independent="""
            name cluster vcpus vcpu_mhz cpu workload boot_s shutdown_s ha restart_priority gpu
            pinned_to fault_tolerance numa guest_system auto_scale gpu_shared gpu_percent
            disk_device on_guest_fault labels autostart belongs_to_host disk_timeout_s
            boot_needs_timeout_s autostart_delay_s container
        """,
        coupling="""
            volumes disk hibernation boot_needs vnics memory memory_bytes memory_reservation_bytes
            counts_used_memory
        """,
    ),
}


def joins_all_clusters(datacenter: Datacenter) -> bool:
    """Return whether ``datacenter`` uses a setting that no split is known to be safe for."""
    return (
        _has_unsafe_value(Datacenter, [datacenter])
        or _has_unsafe_value(ClusterSpec, datacenter.clusters)
        or _has_unsafe_value(VmSpec, [vm.spec for vm in datacenter.vms])
    )


def _has_unsafe_value(spec_class: type, specs: Iterable[object]) -> bool:
    classes = CLASSES[spec_class]
    safe = {*classes.independent.split(), *classes.coupling.split()}
    defaults = {it.name: _default_of(it) for it in fields(spec_class) if it.name not in safe}
    return any(getattr(spec, name) != value for spec in specs for name, value in defaults.items())


def _default_of(field: Field[Any]) -> object:
    return field.default if field.default_factory is MISSING else field.default_factory()
