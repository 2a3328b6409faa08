"""Rules for specifications of VMs, and the fields that can be changed after the creation.

Datacenter files, commands and agents apply the same rules; each adds only the place of the mistake.

``CHANGEABLE`` is the table of changeable fields. A new changeable property that is a flag, a number
or a word touches six written files: ``fusion/spec.py`` (field), this one (table, and a rule if it
needs one), its effect, such as ``fusion/hosts/vm_table.py``, ``protos/cluster/rpc/v1/common.proto``
(message), ``cluster/files/datacenter/schema/schema.py`` (key), and
``cluster/cli/resources/vm_options.py`` (option); see ``fusion.vms.properties``. One with parts of
its own needs a conversion as well (``cluster/rpc/convert.py``,
``cluster/files/datacenter/expansion/``).
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import astuple, fields
from enum import Enum
from functools import lru_cache

from fusion.base.reasons import LackOfRoom
from fusion.base.valid_names import (
    is_name,
    is_name_in_any_script,
    name_remedy,
    remedy_in_any_script,
)
from fusion.base.violation import Violation
from fusion.errors import InvalidInput, Refused
from fusion.hosts.memory import layout
from fusion.hosts.numa.rules import numa_violations
from fusion.networks.card_numbers import number_violations
from fusion.policy.costs import ROUNDING_MHZ
from fusion.settings.disk_loads import NO_QOS, DiskLoad, VolumeQos
from fusion.settings.fault_tolerance import pair_violations
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.hibernation import plan_violations
from fusion.settings.hot_plug import GuestSystem, ScaleBounds
from fusion.spec import (
    LEAST_STEP_S,
    Bursts,
    Constant,
    CpuQos,
    HostSpec,
    Sine,
    Step,
    Trace,
    VmSpec,
    VolumeSpec,
    Workload,
)
from fusion.storage.local_volumes import local_violations
from fusion.units import format_count, format_duration, format_mhz, format_size
from fusion.vms.boot_needs import MOST_NEEDS
from fusion.vms.states import VmState

#: The form of a VM's identity, which no name may have.
IDENTITY = re.compile(r"i-[0-9]{8}", re.ASCII)

#: Labels of a VM, and characters of the name and of the value of each.
MOST_LABELS, LONGEST_LABEL = 64, 1024

#: Characters of the name of a snapshot.
LONGEST_SNAPSHOT = 100

#: Size of the cache of checked specifications: every host that starts a VM checks its specification
#: again.
_SPECS_KEPT = 4096


class Changeable(Enum):
    """Time at which a field can be changed."""

    ALWAYS = "always"  # the host applies it to the running VM
    HOT_PLUG = (
        "hot-plug"  # the same, where the guest accepts it; see ``fusion.vms.hot_plug.hot_plug``
    )
    STOPPED = "stopped"  # it takes effect at the next start


#: Fields of ``VmSpec`` that can be changed; all others are fixed at the creation.
CHANGEABLE: dict[str, Changeable] = {
    "cpu": Changeable.ALWAYS,
    "ha": Changeable.ALWAYS,
    "autostart": Changeable.ALWAYS,
    "restart_priority": Changeable.ALWAYS,
    "hibernation": Changeable.ALWAYS,
    "memory_reservation_bytes": Changeable.ALWAYS,
    "numa": Changeable.ALWAYS,
    "guest_system": Changeable.ALWAYS,
    "auto_scale": Changeable.ALWAYS,
    "vcpus": Changeable.HOT_PLUG,
    "memory_bytes": Changeable.HOT_PLUG,
    "on_guest_fault": Changeable.ALWAYS,
    "disk_timeout_s": Changeable.ALWAYS,
    "boot_needs": Changeable.ALWAYS,
    "boot_needs_timeout_s": Changeable.ALWAYS,
    "autostart_delay_s": Changeable.ALWAYS,
    "labels": Changeable.ALWAYS,
    "vnics": Changeable.HOT_PLUG,
    "gpu": Changeable.HOT_PLUG,
    "gpu_shared": Changeable.HOT_PLUG,
    "gpu_percent": Changeable.HOT_PLUG,
    "vcpu_mhz": Changeable.STOPPED,
    "memory": Changeable.STOPPED,
    "workload": Changeable.STOPPED,
    "boot_s": Changeable.STOPPED,
    "shutdown_s": Changeable.STOPPED,
    "disk": Changeable.STOPPED,
    "disk_device": Changeable.STOPPED,
    "pinned_to": Changeable.STOPPED,
}

_ONLY_OF_VRM = ("autostart", "autostart_delay_s", "boot_needs_timeout_s")

#: Fields that the host of a running VM can apply, in the order of the table.
ALWAYS_CHANGEABLE = tuple(
    field
    for field, when in CHANGEABLE.items()
    if when is not Changeable.STOPPED and field not in _ONLY_OF_VRM
)

#: Fields that change on a running VM only where its guest accepts it.
HOT_PLUGGED = tuple(field for field, when in CHANGEABLE.items() if when is Changeable.HOT_PLUG)


def changed_fields(before: VmSpec, after: VmSpec) -> list[str]:
    """Return the fields of ``VmSpec`` in which the two differ."""
    return [
        field.name
        for field in fields(VmSpec)
        if getattr(before, field.name) != getattr(after, field.name)
    ]


def check_changeable(vm: str, names: Iterable[str], state: VmState) -> None:
    """Raise ``InvalidInput`` for a field that is fixed, ``Refused`` for one that needs a stop."""
    for name in names:
        when = CHANGEABLE.get(name)
        if when is None:
            raise InvalidInput(
                f"{name}: can't be changed once VM {vm} has been created; create another VM, or "
                f"change one of: {', '.join(CHANGEABLE)}"
            )
        if when is Changeable.STOPPED and state is not VmState.STOPPED:
            raise Refused(
                f"{name}: can only be changed while VM {vm} is stopped, but it is {state}; stop "
                "it first"
            )


def migrating(
    vm: str, *, source: str = "", destination: str = "", task: str = "", queued: bool = False
) -> Refused:
    """Return the refusal of an operation on a VM whose migration is under way, or ``queued``."""
    state = "is waiting to migrate" if queued else "is migrating"
    route = f" from {source}" if source else ""
    route += f" to {destination}" if destination else ""
    by = f" (task {task})" if task else ""
    remedy = "wait for the migration to finish, or cancel it"
    return Refused(f"VM {vm} {state}{route}{by}; {remedy}")


# --- Rules


def check(vm: str, broken: Iterable[Violation]) -> None:
    """Raise ``InvalidInput`` for the first of the rules that the specification of ``vm`` breaks."""
    for violation in broken:
        raise InvalidInput(f"VM {vm}: {violation}")


@lru_cache(_SPECS_KEPT)
def violations(spec: VmSpec) -> tuple[Violation, ...]:
    """Return the rules that ``spec`` breaks on any host."""
    impossible = tuple(value_violations(spec))
    relations = cpu_relation_violations(spec.cpu, spec.vcpus, spec.vcpu_mhz)
    return (
        *(impossible or relations),
        *workload_violations(spec.workload),
        *memory_violations(spec.memory, spec.memory_bytes),
        *memory_reservation_violations(spec.memory_reservation_bytes, spec.memory_bytes),
        *numa_violations(spec.numa, spec.vcpus, spec.vcpu_mhz, spec.cpu.reservation_mhz),
        *disk_violations(spec),
        *gpu_violations(spec.gpu, shared=spec.gpu_shared, percent=spec.gpu_percent),
        *scale_violations(spec.auto_scale, spec.vcpus, spec.guest_system),
        *plan_violations(spec.hibernation, gpu=bool(spec.passthrough_gpu)),
        *pair_violations(
            spec.fault_tolerance,
            gpu=spec.passthrough_gpu,
            pinned_to=spec.pinned_to,
            local_host=spec.local_host,
        ),
        *local_violations(spec),
        *_host_vm_violations(spec),
        *number_violations(spec.vnics),
        *label_violations(spec.labels),
    )


def _host_vm_violations(spec: VmSpec) -> Iterator[Violation]:
    if not spec.belongs_to_host:
        return
    subject = "a VM that belongs to its host"
    if not spec.pinned_to:
        yield Violation("pinned_to", f"{subject} needs a host", "specify one")
    if spec.ha:
        yield Violation("ha", f"{subject} can't restart on another host", "leave it off")
    if not spec.autostart:
        yield Violation("autostart", f"{subject} always starts with that host", "leave it on")
    if spec.autostart_delay_s:
        yield Violation("autostart_delay", f"{subject} starts with that host immediately", "use 0s")


def label_violations(labels: Sequence[tuple[str, str]]) -> Iterator[Violation]:
    """Yield the rules that the labels of a VM break. They go to its hosts, so they stay short."""
    if len(labels) > MOST_LABELS:
        yield Violation(
            "labels", f"{len(labels)} is too many", f"a VM can have at most {MOST_LABELS}"
        )
    if len({name for name, _ in labels}) < len(labels):
        yield Violation("labels", "a name is specified twice", "label names must be unique")
    for name, value in labels:
        if not name or len(name) > LONGEST_LABEL or len(value) > LONGEST_LABEL:
            shown = f"{name[:20]!r} has no name" if not name else f"{name[:20]!r} is too long"
            yield Violation("labels", shown, f"use up to {LONGEST_LABEL} characters")


def name_violations(name: str) -> Iterator[Violation]:
    """Yield the rules that the name of a volume, a template, a datastore or a group breaks."""
    if is_name(name):
        yield from vm_name_violations(name)
    else:
        yield Violation("name", f"{name!r} is not a valid name", name_remedy(name))


def vm_name_violations(name: str) -> Iterator[Violation]:
    """Yield the rules that a VM's name breaks."""
    if not is_name_in_any_script(name):
        yield Violation("name", f"{name!r} is not a valid name", remedy_in_any_script(name))
    elif IDENTITY.fullmatch(name):
        remedy = f"it looks like a VM ID; try vm-{name}"
        yield Violation("name", f"{name!r} is not a valid name", remedy)


def check_snapshot_name(name: str) -> None:
    """Raise ``InvalidInput`` if no snapshot of a VM or volume can have this name."""
    if not name or len(name) > LONGEST_SNAPSHOT or not name.isprintable() or name != name.strip():
        raise InvalidInput(f"name: a snapshot name must be 1 to {LONGEST_SNAPSHOT} characters long")


def value_violations(spec: VmSpec) -> Iterator[Violation]:
    """Yield impossible sizes, times and CPU settings, each checked separately."""
    if spec.vcpus < 1:
        yield Violation("vcpus", f"{spec.vcpus} is too few", "a VM needs at least 1")
    if not 0 < spec.vcpu_mhz < math.inf:
        yield Violation(
            "vcpu_mhz", f"{spec.vcpu_mhz:g} is not a valid speed", "use a value such as 2600"
        )
    if spec.memory_bytes < 1:
        yield Violation("memory", "a VM needs memory", "specify a size such as 4GiB")
    durations_s = {
        "boot": spec.boot_s,
        "shutdown": spec.shutdown_s,
        "disk_timeout": spec.disk_timeout_s,
        "boot_needs_timeout": spec.boot_needs_timeout_s,
        "autostart_delay": spec.autostart_delay_s,
    }
    for field, duration_s in durations_s.items():
        if not 0 <= duration_s < math.inf:
            yield Violation(
                field, f"{duration_s:g} is not a valid duration", "use a value such as 10s"
            )
    if len(spec.boot_needs) > MOST_NEEDS:
        problem = f"{len(spec.boot_needs)} is too many"
        yield Violation("boot_needs", problem, f"a VM can have at most {MOST_NEEDS}")
    cpu = spec.cpu
    if cpu.shares < 1:
        yield Violation("cpu.shares", f"{cpu.shares} is too few", "must be at least 1")
    if not cpu.limit_mhz > 0:
        yield Violation(
            "cpu.limit", f"{cpu.limit_mhz:g} MHz is not a valid limit", "use 0 for no limit"
        )
    if not 0 <= cpu.reservation_mhz < math.inf:
        yield Violation(
            "cpu.reservation",
            f"{cpu.reservation_mhz:g} MHz is not a valid reservation",
            "must be 0 or more",
        )


def cpu_relation_violations(cpu: CpuQos, vcpus: int, vcpu_mhz: float) -> Iterator[Violation]:
    """Yield the rules that a reservation breaks, given the limit and the VM's processors."""
    reservation, most_mhz = _mhz(cpu.reservation_mhz), vcpus * vcpu_mhz
    if cpu.reservation_mhz > cpu.limit_mhz:
        yield Violation(
            "cpu.reservation",
            f"{reservation} is more than the limit of {_mhz(cpu.limit_mhz)}",
            "lower the reservation, or raise the limit",
        )
    if cpu.reservation_mhz > most_mhz + ROUNDING_MHZ:
        yield Violation(
            "cpu.reservation",
            f"{reservation} is more than the VM can use ({vcpus} vCPUs of {_mhz(vcpu_mhz)})",
            f"must be at most {_mhz(most_mhz)}",
        )


def memory_violations(memory: GuestMemory, memory_bytes: int) -> Iterator[Violation]:
    """Yield the rule that the content of a guest's memory breaks."""
    try:
        layout.check(memory, memory_bytes)
    except InvalidInput as error:
        problem, _, remedy = str(error).partition("; ")
        remedy = remedy or "give the VM more memory, or another profile"
        yield Violation("memory_profile", problem, remedy)


def memory_reservation_violations(reserved_bytes: int, memory_bytes: int) -> Iterator[Violation]:
    """Yield the rule that a memory reservation breaks."""
    if reserved_bytes > memory_bytes:
        yield Violation(
            "memory_reservation",
            f"{format_size(reserved_bytes)} is more than the VM's {format_size(memory_bytes)} of "
            "memory",
            "must be at most 100%",
        )


def gpu_violations(gpu: str, *, shared: bool, percent: float) -> Iterator[Violation]:
    """Yield the rules that the GPU of a VM breaks."""
    if shared and not gpu:
        yield Violation("gpu", "a shared GPU needs a model", "specify one, such as gpu: a40")
    if not 0 <= percent <= 100:
        yield Violation("gpu_load", f"{percent:g} % is not a valid load", "must be from 0 to 100 %")


def scale_violations(
    bounds: ScaleBounds | None, vcpus: int, system: GuestSystem
) -> Iterator[Violation]:
    """Yield the rule that the bounds of automatic scaling break."""
    if bounds is None:
        return
    if not 1 <= bounds.least <= bounds.most:
        yield Violation("auto_scale", f"{bounds} is not a valid range", "use a range such as 2..8")
    elif not bounds.least <= vcpus <= bounds.most:
        yield Violation(
            "auto_scale",
            f"the VM has {format_count(vcpus, 'vCPU')}, which is outside {bounds}",
            "change one or the other",
        )
    elif system is GuestSystem.OTHER:
        yield Violation(
            "auto_scale",
            "only linux and windows guests support adding vCPUs while running",
            "remove it, or change the guest",
        )


def scale_fit_violations(
    bounds: ScaleBounds | None, hosts: Collection[Capacity], cluster: str
) -> Iterator[Violation]:
    """Yield the rule that a VM breaks if it can grow beyond the cores of all ``hosts``."""
    most = max((cores for cores, *_ in hosts), default=math.inf)
    if bounds is not None and bounds.most > most:
        yield Violation(
            "auto_scale",
            f"{bounds.most} vCPUs is more than any host in cluster {cluster} has (at most "
            f"{most:g} cores)",
            f"try {min(bounds.least, int(most))}..{most:g}",
        )


def overcommit_violations(
    gpu: str, reserved_bytes: int, memory_bytes: int, cluster: str
) -> Iterator[Violation]:
    """Yield the rule that a VM breaks on hosts of ``cluster``, whose memory is overcommitted."""
    if gpu and reserved_bytes < memory_bytes:
        yield Violation(
            "gpu",
            f"GPU {gpu!r} can access all of the VM's memory at any time, but cluster {cluster} "
            "overcommits memory",
            "set memory_reservation: 100%, or choose another cluster",
        )


def disk_violations(spec: VmSpec) -> Iterator[Violation]:
    """Yield the rules that disk loads and the limits of volumes break."""
    yield from load_violations(spec.disk, "disk")
    for index, volume in enumerate(spec.volumes):
        yield from qos_violations(volume.qos, f"volumes[{index}].qos")
        yield from load_violations(volume.disk, f"volumes[{index}].disk")


def load_violations(load: DiskLoad | None, place: str) -> Iterator[Violation]:
    for field, rate in ((place, load.works), (f"{place}.boot", load.boots)) if load else ():
        if not (0 <= rate.iops < math.inf and 0 <= rate.bytes_s < math.inf):
            yield Violation(
                field,
                f"{rate.iops:g} IOPS and {rate.bytes_s:g} bytes per second is not a valid load",
                "must be 0 or more",
            )
        if not 0 <= rate.read_share <= 1:
            yield Violation(
                field, f"{rate.read_share:g} is not a valid read fraction", "must be from 0 to 1"
            )


def qos_violations(qos: VolumeQos, field: str) -> Iterator[Violation]:
    if qos == NO_QOS:
        return
    wrong = [each for each in astuple(qos) if not each > 0]
    if wrong or qos.weight == math.inf:
        text = f"{min(wrong, default=qos.weight):g} is not a valid limit or weight"
        yield Violation(field, text, "must be above 0")


def volume_violations(volume: VolumeSpec, capacity_bytes: int) -> Iterator[Violation]:
    """Yield the rules that a volume breaks on its datastore with ``capacity_bytes``."""
    if volume.size_bytes <= 0:
        yield Violation("size", "a volume must be at least 1 byte", "specify a size such as 40GiB")
    if not volume.thin and volume.size_bytes > capacity_bytes:
        yield Violation(
            "size",
            LackOfRoom(
                f"{format_size(volume.size_bytes)} does not fit on {volume.datastore}, which has "
                f"{format_size(capacity_bytes)}"
            ),
            "use a smaller size, or set thin: true",
        )


def _mhz(mhz: float) -> str:
    """Return a speed with its usual unit, or exactly where rounding would hide a difference."""
    number, unit = format_mhz(mhz).split()
    rounded_mhz = float(number) * {"MHz": 1.0, "GHz": 1e3, "THz": 1e6}[unit]
    return f"{number} {unit}" if math.isclose(rounded_mhz, mhz) else f"{mhz:.12g} MHz"


# --- Workloads


def workload_violations(workload: Workload) -> Iterator[Violation]:
    """Yield the rules that a load breaks: percentages from 0 to 100, at possible times."""
    match workload:
        case Constant():
            yield from _percent_violations(workload.percent)
        case Sine():
            yield from _percent_violations(workload.mean_percent, workload.amplitude_percent)
            yield from _duration_violations("period", workload.period_s)
            if workload.period_s > 0 and not math.isfinite(
                math.tau * workload.phase_s / workload.period_s
            ):
                yield Violation(
                    "workload.phase",
                    f"{workload.phase_s:g} is not a valid duration",
                    "use a value such as 1h",
                )
        case Step():
            yield from _step_violations(workload)
        case Bursts():
            yield from _percent_violations(workload.base_percent, workload.peak_percent)
            yield from _duration_violations("mean_gap", workload.mean_gap_s, LEAST_STEP_S)
            yield from _duration_violations("mean_burst", workload.mean_burst_s, LEAST_STEP_S)
            if workload.peak_percent < workload.base_percent:
                yield Violation(
                    "workload.peak",
                    f"{workload.peak_percent:g} is below the base of {workload.base_percent:g}",
                    "swap the two",
                )
        case Trace():
            if not workload.percents:
                yield Violation(
                    "workload.percents", "the trace is empty", "add at least one sample"
                )
            else:
                samples = workload.samples
                yield from _percent_violations(min(samples), max(samples))
            yield from _duration_violations("interval", workload.interval_s, LEAST_STEP_S)


def _step_violations(workload: Step) -> Iterator[Violation]:
    if not workload.levels:
        yield Violation("workload.levels", "the list is empty", "add at least one level")
    yield from _percent_violations(*(percent for _, percent in workload.levels))
    before_s = -math.inf
    for index, (from_s, _) in enumerate(workload.levels):
        place = f"workload.levels[{index}].at"
        if not math.isfinite(from_s):
            yield Violation(place, f"{from_s:g} is not a valid time", "use a value such as 1h")
        elif from_s <= before_s:
            yield Violation(
                place,
                f"{format_duration(from_s)} is not later than {format_duration(before_s)}",
                "list the levels in chronological order",
            )
        before_s = from_s


def _percent_violations(*percents: float) -> Iterator[Violation]:
    wrong = next((percent for percent in percents if not 0 <= percent <= 100), None)
    if wrong is not None:
        yield Violation("workload", f"{wrong:g} % is not a valid load", "must be from 0 to 100 %")


def _duration_violations(
    field: str, duration_s: float, least_s: float = 0.0
) -> Iterator[Violation]:
    if not 0 < duration_s < math.inf:
        yield Violation(
            f"workload.{field}",
            f"{duration_s:g} s is not a valid duration",
            "use a value such as 1h",
        )
    elif duration_s < least_s:
        yield Violation(
            f"workload.{field}",
            f"{duration_s:g} s is too short",
            f"must be at least {least_s:g} s",
        )


# --- Size, compared with hosts

#: CPUs, bytes and MHz: of a host for its VMs, or those that a VM needs.
Capacity = tuple[float, float, float]


def capacity_of(host: HostSpec, *, counts_used_memory: bool) -> Capacity:
    """Return the capacity of ``host`` for a single VM."""
    memory_bytes = host.largest_vm_bytes(counts_used_memory=counts_used_memory)
    return float(host.cpus), float(memory_bytes), host.vm_cpu_mhz


def needs_of(spec: VmSpec) -> Capacity:
    """Return the capacity that a VM needs."""
    return float(spec.vcpus), float(spec.memory_bytes), spec.cpu.reservation_mhz


def fit_violations(
    needs: Capacity, hosts: Collection[Capacity], cluster: str, pinned_to: str | None
) -> Iterator[Violation]:
    """Yield each property in which a VM exceeds all of ``hosts``, those on which it may run."""
    if not hosts:
        yield Violation(
            "cluster",
            f"cluster {cluster} has no hosts",
            "add some, or choose another cluster",
        )
        return
    vcpus, memory_bytes, reservation_mhz = needs
    needs = vcpus, memory_bytes, reservation_mhz - ROUNDING_MHZ
    if any(all(need <= has for need, has in zip(needs, host, strict=True)) for host in hosts):
        return
    cpus, host_bytes, host_mhz = (max(host[kind] for host in hosts) for kind in range(3))
    texts = (
        ("vcpus", f"{vcpus:g} vCPUs", f"{cpus:g} CPUs"),
        ("memory", f"{format_size(memory_bytes)} of memory", format_size(host_bytes)),
        (
            "cpu.reservation",
            f"a reservation of {_mhz(reservation_mhz)}",
            _mhz(host_mhz),
        ),
    )
    most = (cpus, host_bytes, host_mhz)
    too_large = [texts[kind] for kind in range(3) if needs[kind] > most[kind]]
    owner = pinned_to or f"any host in cluster {cluster}"
    for field, need, has in too_large:
        yield Violation(
            field,
            LackOfRoom(f"{need} is more than {owner} has for VMs (at most {has})"),
            "reduce it, or use a larger host",
        )
    if not too_large:
        wanted = ", ".join(text[1] for text in texts)
        yield Violation(
            "",
            LackOfRoom(f"no single host in cluster {cluster} has all of: {wanted}"),
            "make one of its hosts larger",
        )
