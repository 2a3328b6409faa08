"""Changed settings of a VM, as events and tasks state them."""

from __future__ import annotations

import math
from dataclasses import replace

from fusion.hosts.numa.rules import numa_text
from fusion.settings.gpus import gpu_text
from fusion.settings.hibernation import HibernationPlan, format_plan
from fusion.spec import CpuQos, VmSpec
from fusion.units import format_count, format_duration, format_mhz, format_size
from fusion.vms.rules import changed_fields


def stated_fields(before: VmSpec, after: VmSpec) -> list[str]:
    """Return the changed fields to report, without those that follow from others."""
    changed, follow = changed_fields(before, after), set[str]()
    if "vcpus" in changed and before.cpu == replace(after.cpu, shares=before.cpu.shares):
        follow.add("cpu")  # the shares
    if "gpu" in changed:
        follow |= {"gpu_shared", "gpu_percent"}
    return [field for field in changed if field not in follow]


#: Functions that format a value, by the unit at the end of its field.
_TEXTS = {"_bytes": format_size, "_mhz": format_mhz, "_s": format_duration}


def value_text(spec: VmSpec, field: str) -> str:
    """Return a phrase such as ``memory 8 GiB`` with the value of ``field``."""
    value = getattr(spec, field)
    if isinstance(value, CpuQos):
        limit = "no limit" if math.isinf(value.limit_mhz) else f"limit {value.limit_mhz:g} MHz"
        text = f"{value.shares} shares, {limit}, reservation {value.reservation_mhz:g} MHz"
        return f"{text}, realtime" if value.realtime else text
    if isinstance(value, HibernationPlan):
        return f"hibernation: {format_plan(value)}"
    if field == "vnics":
        return format_count(len(spec.vnics), "NIC")
    if field == "auto_scale":
        return f"auto_scale {value or 'none'}"
    if field == "boot_needs":
        return f"boot_needs {', '.join(spec.boot_needs) or 'none'}"
    if field == "gpu":
        return gpu_text(spec.gpu, shared=spec.gpu_shared)
    if field == "numa":
        return f"NUMA: {numa_text(spec.numa)}"
    if field == "memory_reservation_bytes":
        return f"memory_reservation {format_size(spec.reserved_bytes)}"
    for unit, text_of in _TEXTS.items():
        if field.endswith(unit):
            return f"{field.removesuffix(unit)} {text_of(value)}"
    if isinstance(value, bool):
        return f"{field} {'on' if value else 'off'}"
    return f"{field} {value}" if isinstance(value, str | int | float) else f"new {field}"
