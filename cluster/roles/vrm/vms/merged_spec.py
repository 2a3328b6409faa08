"""Specifications of new VMs, and those with changes and what follows from them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc import convert
from cluster.rpc.field_mask import merge
from cluster.rpc.v1 import common_pb2
from fusion.hosts.memory.profiles import profile_named
from fusion.settings.guest_defaults import DEFAULT_PROFILE, TIMERS, guest_defaults
from fusion.settings.guest_memory import FileProfile, GuestMemory
from fusion.spec import SHARES_PER_VCPU, Datacenter, VmSpec
from fusion.vms.rules import check, memory_violations, value_violations


def merged_spec(spec: VmSpec, values: common_pb2.VmSpec, mask: FieldMask) -> VmSpec:
    """Return ``spec`` with the fields of ``values`` that ``mask`` names.

    Standard shares follow the number of vCPUs, and the reservation of all memory follows its size,
    unless ``mask`` names them.
    """
    after = merge(spec, values, mask)
    all_reserved = spec.memory_reservation_bytes == spec.memory_bytes
    if all_reserved and "memory_reservation_bytes" not in mask.paths:
        after = replace(after, memory_reservation_bytes=after.memory_bytes)
    names_shares = not {"cpu", "cpu.shares"}.isdisjoint(mask.paths)
    return after if names_shares else with_shares(spec, after)


def with_shares(before: VmSpec, after: VmSpec) -> VmSpec:
    """Return ``after`` with standard shares if ``before`` has them."""
    standard = before.cpu.shares == SHARES_PER_VCPU * before.vcpus
    if not standard or after.cpu.shares != before.cpu.shares:
        return after
    return after.with_cpu(replace(after.cpu, shares=max(1, SHARES_PER_VCPU * after.vcpus)))


def new_vm_spec(message: common_pb2.VmSpec, datacenter: Datacenter) -> VmSpec:
    """Return a VM to create, with the defaults of ``datacenter`` for all that it leaves out."""
    spec, defaults = convert.vm_from_message(message), datacenter.guest_defaults
    if spec.container:
        defaults = guest_defaults(datacenter.platform, container=True)
    left_out = [it for it in TIMERS if not (getattr(spec, it) or it in message.given_timers)]
    spec = replace(spec, **{name: getattr(defaults, name) for name in left_out})
    # One response has the number 0, which only the flag tells from a field that was left out.
    if not (message.on_guest_fault or message.on_guest_fault_given):
        spec = replace(spec, on_guest_fault=datacenter.on_guest_fault)
    has_profile = bool(message.memory_profile) or spec.memory.profile != GuestMemory().profile
    if message.memory_profile or (defaults.used_share and not has_profile):
        name = message.memory_profile or DEFAULT_PROFILE
        spec = _with_memory_profile(spec, name, datacenter.memory_profiles)
    memory = defaults.with_use(spec.memory, spec.memory_bytes, has_profile=has_profile)
    return replace(spec, memory=memory)


def _with_memory_profile(spec: VmSpec, name: str, of_file: Iterable[FileProfile]) -> VmSpec:
    """Return ``spec`` with a profile, and its own used memory. Raises ``InvalidInput``."""
    size = spec.memory_bytes
    memory = profile_named(name, of_file).of(size)
    if spec.memory.has_memory_used:
        check(spec.name, (*value_violations(spec), *memory_violations(spec.memory, size)))
        memory = memory.using(spec.memory.used_bytes(size), size)
    return replace(spec, memory=memory)
