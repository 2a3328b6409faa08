"""Tables in colour, and the columns of clusters, hosts, VMs and tasks."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

from cluster.api.operations.hosts import host_row
from cluster.api.operations.rows import Row
from cluster.api.operations.vms import vm_row, vm_state
from cluster.cli.terminal.columns import GAP, Column, joined, layout
from cluster.cli.terminal.text import wrapped
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.health.troubles import HostTrouble
from fusion.units import format_duration, format_mhz, format_size
from fusion.vms.states import VmHealth

if TYPE_CHECKING:
    from rich.console import Console

#: Colours of the states of VMs, hosts and tasks; all others are transitional.
COLOURS = {
    "normal": "green",
    "up": "green",
    "running": "green",
    "succeeded": "green",
    "protected": "green",
    "moved": "green",
    "passed": "green",
    "ready": "green",
    "answering": "green",
    "off": "dim",
    "ended": "bold red",
    "failing": "bold red",
    "stopped": "dim",
    "powered-off": "dim",
    "hibernated": "dim",
    "cancelled": "dim",
    "pending": "dim",
    "paused": "blue",
    "maintenance": "blue",
    "down": "bold red",
    "partly down": "bold red",
    "disconnected": "bold red",
    "isolated": "bold red",
    "no quorum": "bold red",
    "faulty": "bold red",
    "failed": "bold red",
    "frozen": "bold red",
    "waiting": "bold red",
    "unreachable": "bold red",
    "late": "bold red",
    "overtaken": "bold red",
    "stayed": "bold red",
    "unknown": "red",
    "fault-resuming": "red",
}
#: Words of health for the states of hosts that do not report.
_HOST_TROUBLES = {
    "disconnected": "not responding",
    "isolated": HostTrouble.CUT_OFF,
    "faulty": HostTrouble.DEAD,
}
COLOURS |= {f"{state} ({trouble})": COLOURS[state] for state, trouble in _HOST_TROUBLES.items()}
TRANSITIONAL = "yellow"
SEVERITY_COLOURS = {"info": "", "warning": "yellow", "error": "bold red"}


def show(console: Console, columns: Sequence[Column], empty: str) -> None:
    """Print ``columns`` as a table, or the sentence ``empty`` where there are no rows."""
    from rich.text import Text

    if not columns or not columns[0].cells:
        console.print(empty, style="dim", markup=False)
        return
    table = layout(columns, console.width)
    heading, *rows = table.rows()
    console.print(Text(joined(heading), "bold"), soft_wrap=True)
    for row, cells in enumerate(rows):
        line = Text("\n".join([joined(cells), *table.lines_below(row)]))
        start, end = 0, len(joined(cells))
        for column, cell in zip(table.beside, cells, strict=True):
            if column.coloured:
                line.stylize(state_colour(cell.strip()), start, min(start + len(cell), end))
            start += len(cell) + GAP
        console.print(line, soft_wrap=True)
    for note in table.note():
        console.print(Text(note, "dim"), soft_wrap=True)


def show_facts(console: Console, facts: Mapping[str, str]) -> None:
    """Print each fact after its name, states in their colours."""
    from rich.text import Text

    width = max(map(len, facts)) + GAP
    for name, value in facts.items():
        style = state_colour(value) if name in ("State", "Status") else ""
        parts = (wrapped(part, " " * width, width=console.width) for part in value.split("\n"))
        text = "\n".join(line for part in parts for line in part)[width:]
        console.print(Text(name.ljust(width), "dim") + Text(text, style), soft_wrap=True)


def share(used: float, capacity: float, formatted: Callable[[float], str]) -> str:
    """Return the used part of ``capacity``, in its unit and in per cent."""
    return f"{formatted(used)} of {formatted(capacity)} ({_load(used, capacity)})"


def state_colour(state: str) -> str:
    return COLOURS.get(state, TRANSITIONAL if state else "")


def not_running(cluster: vrm.Cluster) -> str:
    """Return the numbers of VMs that are down, or else ``unknown``, as the end of a phrase."""
    counts = {"down": cluster.vms_down, "unknown": cluster.vms_unknown}  # a VM can be both
    return next((f", {count} {word}" for word, count in counts.items() if count), "")


def cluster_columns(clusters: Iterable[vrm.Cluster], *, with_rest: bool = True) -> list[Column]:
    found = list(clusters)
    return [
        Column("CLUSTER", [cluster.name for cluster in found]),
        Column("HOSTS", [f"{c.hosts_normal}/{c.hosts} normal{standby(c)}" for c in found]),
        Column("VMS", [f"{c.vms_up}/{c.vms} running{not_running(c) * with_rest}" for c in found]),
        Column("CPU", [_load(c.cpu_used_mhz, c.cpu_capacity_mhz) for c in found], right=True),
        _capacity("CPU", [format_mhz(c.cpu_capacity_mhz) for c in found]),
        Column("MEMORY", [_load(c.memory_used_bytes, c.memory_bytes) for c in found], right=True),
        _capacity("MEMORY", [format_size(c.memory_bytes) for c in found]),
        Column("PLACEMENT", [c.policy or c.placement for c in found], dispensable=3),
        Column("HA", [_availability(cluster) for cluster in found], dispensable=4),
        Column("DRS", [_balancing(cluster) for cluster in found], dispensable=5),
    ]


def _capacity(resource: str, cells: Sequence[str]) -> Column:
    return Column(f"{resource} TOTAL", cells, right=True, dispensable=1)


def _availability(cluster: vrm.Cluster) -> str:
    return _yes(cluster.ha) + (", quorum" if cluster.HasField("quorum") else "")


def _balancing(cluster: vrm.Cluster) -> str:
    """Return the automation of balancing; a VRM without it says only whether it is on."""
    return cluster.balancing.automation or _yes(cluster.drs)


def host_columns(hosts: Iterable[vrm.Host], machines: dict[str, str] | None = None) -> list[Column]:
    rows = [host_row(host) for host in hosts]
    places = [machines.get(row["name"], "-") for row in rows] if machines else []
    return [
        Column("HOST", [row["name"] for row in rows]),
        Column("STATE", [host_phrase(row) for row in rows], coloured=True),
        Column("CLUSTER", [row["cluster"] for row in rows], dispensable=3),
        Column("RACK", [row["rack"] for row in rows], dispensable=2),
        Column("CPU", [_host_cpu(row) for row in rows], right=True),
        _capacity("CPU", [format_mhz(row["cpu_capacity_mhz"]) for row in rows]),
        Column("MEMORY", [_host_memory(row) for row in rows], right=True),
        _capacity("MEMORY", [format_size(row["memory_bytes"]) for row in rows]),
        Column("VMS", [str(row["vms"]) for row in rows], right=True),
        *([Column("MACHINE", places, dispensable=1)] if places else []),
        Column("PID", [str(row["pid"] or "-") for row in rows], right=True, dispensable=5),
        Column("ADDRESS", [row["address"] or "-" for row in rows], dispensable=2),
        Column("METRICS", [row["metrics_url"] or "-" for row in rows], dispensable=6),
    ]


def host_phrase(row: Row) -> str:
    """Return the state of a host, or its cause: power management, or the lack of a quorum."""
    if row["no_quorum"]:
        return "no quorum"
    if trouble := _HOST_TROUBLES.get(row["state"]):
        return f"{row['state']} ({trouble})"
    return "standby" if row["standby"] else str(row["state"])


def standby(cluster: vrm.Cluster) -> str:
    """Return the number of hosts on standby as the end of a phrase, empty if there are none."""
    return f", {cluster.hosts_standby} on standby" if cluster.hosts_standby else ""


_VM_TROUBLES: dict[str, str] = {
    VmHealth.WAITING: "waiting",
    VmHealth.FROZEN: "frozen",
    VmHealth.DOWN: "down",
    VmHealth.UNREACHABLE: "unreachable",
    **dict.fromkeys(
        (VmHealth.OFF, VmHealth.NEEDS, VmHealth.GUEST_FAULT, VmHealth.NO_STORAGE), "down"
    ),
}


def vm_phrase(vm: vrm.Vm) -> str:
    """Return the state of a VM, or its health if the state hides that it is down."""
    if vm.copy:  # of a VM at the other site
        return "copy"
    return _VM_TROUBLES.get(vm.health) or vm_state(vm)


def vm_columns(vms: Iterable[vrm.Vm]) -> list[Column]:
    found = list(vms)
    rows = [vm_row(vm) for vm in found]
    states = [vm_phrase(vm) for vm in found]
    disks = [_disk(row) for row in rows]
    return [
        Column("ID", [row["id"] for row in rows], dispensable=2),
        Column("NAME", [row["name"] for row in rows]),
        Column("STATE", states, coloured=True),
        Column("CLUSTER", [row["cluster"] for row in rows], dispensable=3),
        Column("HOST", [row["host"] or "-" for row in rows]),
        Column("VCPUS", [str(row["vcpus"]) for row in rows], right=True, dispensable=1),
        Column(
            "MEMORY", [format_size(row["memory_bytes"]) for row in rows], right=True, dispensable=1
        ),
        Column("CPU MHZ", [_whole(row["cpu_used_mhz"]) for row in rows], right=True),
        Column("DEMAND", [_whole(row["cpu_demand_mhz"]) for row in rows], right=True),
        Column("READY", [format_duration(row["cpu_ready_s"]) for row in rows], right=True),
        *([Column("IOPS", disks, right=True, dispensable=4)] if any(disks) else []),
    ]


def _disk(row: Row) -> str:
    """Return the operations per second that a VM gets, and those that it wants if that is more."""
    wanted, served = row["disk_wanted_iops"], row["disk_served_iops"]
    if wanted is None:
        return ""
    return f"{served:.0f} of {wanted:.0f}" if served < wanted else f"{served:.0f}"


def task_columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("TASK", [row["id"] for row in rows]),
        Column("KIND", [row["kind"] for row in rows]),
        Column("TARGET", [row["entity_name"] for row in rows]),
        Column("STATUS", [row["status"] for row in rows], coloured=True),
        Column("DONE", [f"{row['progress_percent']} %" for row in rows], right=True),
        Column("STARTED", [clock(row["started_s"]) for row in rows], right=True, dispensable=1),
        Column("TOOK", [_took(row) for row in rows], dispensable=2),
        Column("REASON", [row["reason"] or "" for row in rows]),
    ]


def clock(instant_s: float) -> str:
    """Return an instant since the launch as hours, minutes and seconds: ``0:02:13.4``."""
    minutes, seconds = divmod(round(instant_s, 1), 60)
    hours, minutes = divmod(int(minutes), 60)
    return f"{hours}:{minutes:02d}:{seconds:04.1f}"


def _took(task: Row) -> str:
    return "" if task["ended_s"] is None else format_duration(task["ended_s"] - task["started_s"])


def _whole(figure: float | None) -> str:
    return "-" if figure is None else f"{figure:.0f}"


def _host_cpu(row: Row) -> str:
    return _load(row["cpu_used_mhz"], row["cpu_capacity_mhz"])


def _host_memory(row: Row) -> str:
    return _load(row["memory_used_bytes"], row["memory_bytes"])


def _load(used: float, capacity: float) -> str:
    return f"{100 * used / capacity:.0f} %" if capacity else "-"


def _yes(value: bool) -> str:
    return "yes" if value else "no"
