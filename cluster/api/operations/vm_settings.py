"""Settings of new VMs, and changes of the settings of existing ones.

Commands, orders and the library each put their arguments into one object, ``NewVmSettings`` or
``ChangedVmSettings``, and pass on only that. The fields of these classes are also the options of
the orders ``vm create`` and ``vm set``.

A setting that both commands have is a field of ``VmSettings``, and ``_write_settings`` checks it
and writes it into the message. ``new_vm`` and ``vm_change`` need no connection, so a command checks
its options once for several VMs.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from copy import deepcopy
from dataclasses import dataclass, fields
from enum import StrEnum
from typing import Any, Self

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations import quantities
from cluster.api.operations.arguments import several
from cluster.api.operations.quantities import is_none
from cluster.api.operations.vm_hibernation import set_plan
from cluster.api.operations.vm_numa import Numbers, set_binding
from cluster.api.operations.vms import find_vm
from cluster.api.values import Duration, Frequency, Size
from cluster.rpc.convert import disk_to_message, vm_from_message, vm_to_message
from cluster.rpc.enumerations import GUEST_FAULT_RESPONSES
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.base.valid_names import composed
from fusion.errors import InvalidInput
from fusion.hosts.memory.used import parse_used
from fusion.settings.disk_devices import DiskDevice
from fusion.settings.disk_loads import DISK_PROFILES, DiskLoad
from fusion.settings.guest_defaults import TIMERS
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.hot_plug import GuestSystem, ScaleBounds, parse_bounds
from fusion.spec import SHARES_PER_VCPU, Constant, CpuQos, VmSpec
from fusion.units import parse_share
from fusion.vms.properties import word_of

#: Limits of the protocol.
MAX_VCPUS, MAX_SHARES = 4096, (1 << 32) - 1

#: Names of the packaged disk loads, and that of none.
DISK_LOADS = (*DISK_PROFILES, "none")


class SchedulingClass(StrEnum):
    """Class of a VM's vCPUs: ``realtime`` ones interrupt those of other VMs when they wake."""

    NORMAL = "normal"
    REALTIME = "realtime"


@dataclass(frozen=True, kw_only=True)
class VmSettings:
    """Settings of new and of existing VMs, unchecked and as the user wrote them.

    None means that a setting is not given: a new VM gets the default, and another keeps its value.
    """

    cpu_shares: int | None = None
    cpu_limit: Frequency | None = None
    cpu_reservation: Frequency | None = None
    cpu_scheduling: str | None = None
    memory_reservation: Size | None = None
    numa: Numbers | None = None
    pin_cpus: Numbers | None = None
    #: The other name of ``pin_cpus`` in commands and orders.
    cpus: str | None = None
    virtual_nodes: int | str | None = None
    on_guest_fault: str | None = None
    ha: bool | None = None
    autostart: bool | None = None
    autostart_delay: Duration | None = None
    boot_needs: str | Iterable[str] | None = None
    boot_needs_timeout: Duration | None = None
    disk: str | None = None
    disk_device: str | None = None
    disk_timeout: Duration | None = None
    guest: str | None = None
    auto_scale: tuple[int, int] | str | None = None

    @classmethod
    def from_arguments(cls, arguments: Mapping[str, Any]) -> Self:
        """Return the settings among the ``arguments`` of a method, such as its ``locals()``."""
        names = [field.name for field in fields(cls)]
        return cls(**{name: arguments[name] for name in names if name in arguments})


@dataclass(frozen=True, kw_only=True)
class NewVmSettings(VmSettings):
    """Settings of ``vm create``."""

    cluster: str = ""
    vcpus: int = 1
    mhz: Frequency = 2000
    memory: Size = "2GiB"
    memory_used: Size | None = None
    memory_profile: str | None = None
    percent: float | str = 10
    boot: Duration | None = None
    shutdown: Duration | None = None
    container: bool = False


@dataclass(frozen=True, kw_only=True)
class ChangedVmSettings(VmSettings):
    """Settings of ``vm set``."""

    vcpus: int | None = None
    memory: Size | None = None
    hibernate_at: Iterable[str] | None = None
    wake_at: Iterable[str] | None = None
    idle: Duration | None = None
    idle_load: float | str | None = None
    wake_on_request: str | None = None
    at_restart: bool = False


def new_vm(name: str, settings: NewVmSettings) -> common.VmSpec:
    """Return a VM with a constant load, for ``create_vm``. Raises ``InvalidInput``."""
    vcpus = _vcpus(settings.vcpus)
    memory_bytes = values.size(settings.memory, "--memory")
    with_defaults = VmSpec(
        name=name,
        cluster=settings.cluster,
        vcpus=vcpus,
        vcpu_mhz=values.frequency(settings.mhz, "--mhz"),
        memory_bytes=memory_bytes,
        memory=_guest_memory(settings.memory_used, memory_bytes),
        cpu=CpuQos(shares=SHARES_PER_VCPU * vcpus),
        workload=Constant(quantities.percent(settings.percent, "--percent")),
        boot_s=values.duration(settings.boot or 0, "--boot"),
        shutdown_s=values.duration(settings.shutdown or 0, "--shutdown"),
        container=values.switch(settings.container, "--container"),
    )
    written = deepcopy(vm_to_message(with_defaults))
    _write_settings(written, settings)
    # The conversion drops values that equal their defaults, so equal VMs have equal messages.
    message = deepcopy(vm_to_message(vm_from_message(written)))
    if settings.memory_profile is not None:  # only the VRM knows the profiles of the file
        message.memory_profile = values.text(settings.memory_profile, "--memory-profile")
    # The VRM fills in the defaults of its platform for all that isn't given.
    timers = settings.boot, settings.shutdown, settings.disk_timeout
    given = zip(TIMERS, timers, strict=True)
    message.given_timers.extend(field for field, value in given if value is not None)
    message.on_guest_fault_given = settings.on_guest_fault is not None
    return message


@dataclass(frozen=True, slots=True)
class VmChange:
    """The ``fields`` of a VM, such as ``cpu.limit_mhz``, are to become those of ``spec``."""

    spec: common.VmSpec
    fields: tuple[str, ...]
    at_restart: bool = False
    #: A memory reservation such as ``50%``, of the memory that the VM has then.
    reserved_share: str = ""


def vm_change(settings: ChangedVmSettings) -> VmChange:
    """Return the change of the given settings, for ``change_vm``. Raises ``InvalidInput``."""
    spec = common.VmSpec()
    # The size comes first, because a memory reservation can be a share of the new memory.
    paths = _write_size(spec, settings)
    paths += _write_settings(spec, settings)
    paths += set_plan(
        spec.hibernation,
        at=settings.hibernate_at,
        wake_at=settings.wake_at,
        idle=settings.idle,
        idle_load=settings.idle_load,
        wake_on_request=settings.wake_on_request,
    )
    if not paths:
        raise InvalidInput(
            "nothing to change: pass --cpu-shares, --vcpus or another option; see 'fusion vm set "
            "--help'"
        )
    reserves_share_of_present_memory = (
        _is_share(settings.memory_reservation) and settings.memory is None
    )
    return VmChange(
        spec,
        tuple(paths),
        at_restart=values.switch(settings.at_restart, "--at-restart"),
        reserved_share=str(settings.memory_reservation) if reserves_share_of_present_memory else "",
    )


async def change_vm(connection: Connection, vm: str, change: VmChange) -> vrm.Task:
    """Change settings of a VM; what its running guest does not accept, at its next restart."""
    order = vrm.ReconfigureVmOrder(
        request_id=connection.request_id(),
        vm=vm,
        spec=change.spec,
        mask=FieldMask(paths=change.fields),
        at_restart=change.at_restart,
    )
    if change.reserved_share:
        memory_bytes = (await find_vm(connection, vm)).spec.memory_bytes
        order.spec.memory_reservation_bytes = _reserved_bytes(change.reserved_share, memory_bytes)
    return await connection.call(VrmStub(connection.channel).ReconfigureVm, order)


# Each of the following functions checks the given settings, writes them into ``spec``, and returns
# the paths of the fields that it has written, for the mask of a change.


def _write_settings(spec: common.VmSpec, settings: VmSettings) -> list[str]:
    """Write all settings that new and existing VMs have in common."""
    paths = _write_hot_plug(spec, settings)
    paths += _write_cpu(spec, settings)
    paths += _write_availability(spec, settings)
    if settings.memory_reservation is not None:
        reserved_bytes = _reserved_bytes(settings.memory_reservation, spec.memory_bytes)
        spec.memory_reservation_bytes = reserved_bytes
        paths.append("memory_reservation_bytes")
    paths += set_binding(
        spec, settings.numa, settings.pin_cpus, settings.cpus, settings.virtual_nodes
    )
    paths += _write_disks(spec, settings)
    return paths


def _write_size(spec: common.VmSpec, settings: ChangedVmSettings) -> list[str]:
    paths = []
    if settings.vcpus is not None:
        spec.vcpus = _vcpus(settings.vcpus)
        paths.append("vcpus")
    if settings.memory is not None:
        spec.memory_bytes = values.size(settings.memory, "--memory")
        paths.append("memory_bytes")
    return paths


def _write_hot_plug(spec: common.VmSpec, settings: VmSettings) -> list[str]:
    paths = []
    if settings.guest is not None:
        spec.guest_system = GuestSystem(word_of("guest_system", str(settings.guest), "--guest"))
        paths.append("guest_system")
    if settings.auto_scale is not None:
        bounds = _scale_bounds(settings.auto_scale)
        if bounds is not None:
            spec.auto_scale.least = bounds.least
            spec.auto_scale.most = bounds.most
        paths.append("auto_scale")
    return paths


def _write_cpu(spec: common.VmSpec, settings: VmSettings) -> list[str]:
    paths = []
    if settings.cpu_shares is not None:
        spec.cpu.shares = values.whole(settings.cpu_shares, "--cpu-shares", 1, MAX_SHARES)
        paths.append("cpu.shares")
    if settings.cpu_limit is not None:
        spec.cpu.limit_mhz = _limit_mhz(settings.cpu_limit)
        paths.append("cpu.limit_mhz")
    if settings.cpu_reservation is not None:
        spec.cpu.reservation_mhz = values.frequency(settings.cpu_reservation, "--cpu-reservation")
        paths.append("cpu.reservation_mhz")
    if settings.cpu_scheduling is not None:
        scheduling = values.word(SchedulingClass, settings.cpu_scheduling, "--cpu-scheduling")
        spec.cpu.realtime = scheduling is SchedulingClass.REALTIME
        paths.append("cpu.realtime")
    return paths


def _write_availability(spec: common.VmSpec, settings: VmSettings) -> list[str]:
    paths = []
    if settings.on_guest_fault is not None:
        response = values.word(GuestFaultResponse, settings.on_guest_fault, "--on-guest-fault")
        spec.on_guest_fault = GUEST_FAULT_RESPONSES[response]
        paths.append("on_guest_fault")
    if settings.ha is not None:
        spec.ha = values.switch(settings.ha, "--ha")
        paths.append("ha")
    if settings.autostart is not None:
        spec.autostart = values.switch(settings.autostart, "--autostart")
        paths.append("autostart")
    return paths + _write_boot_order(spec, settings)


def _write_boot_order(spec: common.VmSpec, settings: VmSettings) -> list[str]:
    paths = []
    if settings.autostart_delay is not None:
        spec.autostart_delay_s = values.duration(settings.autostart_delay, "--autostart-delay")
        paths.append("autostart_delay_s")
    if settings.boot_needs is not None:
        spec.boot_needs[:] = _needs(settings.boot_needs)
        paths.append("boot_needs")
    if settings.boot_needs_timeout is not None:
        spec.boot_needs_timeout_s = _timeout_s(settings.boot_needs_timeout, "--boot-needs-timeout")
        paths.append("boot_needs_timeout_s")
    return paths


def _needs(given: str | Iterable[str]) -> list[str]:
    """Return the names or patterns in a list, or in a text with commas."""
    if is_none(given):
        return []
    texts = [given] if isinstance(given, str) else map(str, given)
    needs = (composed(need.strip()) for text in texts for need in text.split(","))
    return list(dict.fromkeys(needs))


def _write_disks(spec: common.VmSpec, settings: VmSettings) -> list[str]:
    paths = []
    if settings.disk_device is not None:
        spec.disk_device = values.word(DiskDevice, settings.disk_device, "--disk-device")
        paths.append("disk_device")
    if settings.disk_timeout is not None:
        spec.disk_timeout_s = _timeout_s(settings.disk_timeout, "--disk-timeout")
        paths.append("disk_timeout_s")
    if settings.disk is not None:
        load = _disk_load(settings.disk)
        if load is not None:
            spec.disk.CopyFrom(disk_to_message(load))
        paths.append("disk")
    return paths


def _timeout_s(given: Duration, option: str) -> float:
    if is_none(given) or str(given).strip().lower() == "never":
        return 0.0
    timeout_s = values.duration(given, option)
    if not timeout_s:
        raise InvalidInput(f"{option}: must be a time above 0, such as 180s, or never")
    return timeout_s


def _vcpus(given: int) -> int:
    return values.whole(given, "--vcpus", 1, MAX_VCPUS)


def _limit_mhz(given: Frequency) -> float:
    """Return a CPU limit as messages have it: 0 means that there is none."""
    if is_none(given):
        return 0.0
    limit_mhz = values.frequency(given, "--cpu-limit")
    if not limit_mhz:
        raise InvalidInput("--cpu-limit: a limit must be above 0 MHz; 'none' removes it")
    return limit_mhz


def _is_share(given: Size | None) -> bool:
    return isinstance(given, str) and "%" in given


def _guest_memory(used: Size | None, memory_bytes: int) -> GuestMemory:
    if used is None or not memory_bytes:  # the VRM refuses a VM without memory
        return GuestMemory()
    used_bytes = values.parsed(lambda it: parse_used(it).of(memory_bytes), used, "--memory-used")
    return GuestMemory().using(used_bytes, memory_bytes)


def _reserved_bytes(given: Size, memory_bytes: int) -> int:
    """Return a reservation, which may be a share of the VM's memory."""
    if _is_share(given):
        return round(values.parsed(parse_share, given, "--memory-reservation") * memory_bytes)
    return values.size(given, "--memory-reservation")


def _scale_bounds(given: tuple[int, int] | str) -> ScaleBounds | None:
    if is_none(given):
        return None
    try:
        return parse_bounds("..".join(map(str, several(given))))
    except InvalidInput as mistake:
        raise InvalidInput(f"--auto-scale: {mistake}, or none") from None


def _disk_load(name: str) -> DiskLoad | None:
    if name not in DISK_LOADS:
        names = ", ".join(DISK_LOADS)
        raise InvalidInput(f"--disk: {name!r} is not a disk load; choose from {names}")
    return DISK_PROFILES[name].load if name in DISK_PROFILES else None
