"""Live view: a datacenter on one screen of at least 80 by 24 characters."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence

from rich.console import Console
from rich.live import Live
from rich.text import Text

from cluster.api.operations.hosts import host_state
from cluster.cli.terminal.health import health_heading
from cluster.cli.terminal.live_feed import ReceivedState, keep_current, picture_of
from cluster.cli.terminal.roll_reports import progress_line
from cluster.cli.terminal.short_names import shorten
from cluster.cli.terminal.tables import SEVERITY_COLOURS, clock, state_colour
from cluster.cli.terminal.time_rows import after_age
from cluster.live.run.run_state import RunState
from cluster.live.timing.status import status_of
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.health.verdict import Observations, assess
from fusion.units import format_duration, format_mhz, format_size

FRAME_S = 0.4
MAX_CLUSTERS = 4
MIN_EVENTS = 3
#: Width from which a terminal shows hosts in several columns.
HOST_COLUMN_WIDTH = 76
LONGEST_NAME = 24
SILENCE_SHOWN_S = 3.5


async def show(
    run: RunState, console: Console, ctrl_c: str, *, missing: Sequence[str] = (), hint: str = ""
) -> None:
    """Show ``run`` on the whole terminal until cancelled, then restore the terminal.

    ``ctrl_c`` completes the sentence about Ctrl-C. ``missing`` has observers that do not run.
    """
    picture = picture_of(run, ctrl_c, missing, hint)
    feed = asyncio.ensure_future(keep_current(picture))
    try:
        with Live(console=console, screen=True, auto_refresh=False) as live:
            while not feed.done():
                live.update(frame(picture, *console.size, ascii_only=_ascii(console)), refresh=True)
                await asyncio.sleep(FRAME_S)
        await feed
    finally:
        feed.cancel()


def _ascii(console: Console) -> bool:
    return console.options.ascii_only


def frame(picture: ReceivedState, width: int, height: int, *, ascii_only: bool = False) -> Text:
    """Return the picture as at most ``height`` lines of at most ``width`` cells."""
    top = [*_header(picture, width), *_health(picture, height // 4)]
    top += _clusters(picture, width, ascii_only)
    top += [_vms(picture), *_services(picture.services), Text()]
    left = height - len(top) - 1  # the footer
    events_wanted = min(len(picture.events), max(MIN_EVENTS, left // 3))
    host_lines = _hosts(picture.hosts, width, left - events_wanted - 2, ascii_only)
    room = max(0, left - len(host_lines) - 2)
    body = [*host_lines, Text(), *_events(picture, room)]
    body += [Text()] * (left - len(body))
    lines = [*top[: height - 1], *body[: max(0, left)], _footer(picture)]
    return Text("\n").join(_within(line, width) for line in lines[-height:])


def _within(line: Text, width: int) -> Text:
    """Return ``line`` without the words that do not fit into ``width``."""
    line.rstrip()
    if line.cell_len > width:
        line.truncate(width - 1)
        line = line[: line.plain.rfind(" ") + 1].append("…")
    return line


def _header(picture: ReceivedState, width: int) -> list[Text]:
    time = status_of(picture.clock)
    title = Text.assemble(
        (f" {picture.datacenter} ", "bold reverse"),
        f"  up {format_duration(time.now_s)}",
        (after_age(time), "bold yellow" if time.hindrance else "bold"),
    )
    where = Text(f"VRM {picture.vrm_address}", "dim")
    gap = max(2, width - title.cell_len - where.cell_len)
    # Without Prometheus and Grafana, the line shows the address for service discovery.
    there = [f"{name} {url}" for name, url in picture.observers.items()]
    observers = "  ".join([*there, *picture.missing_observers])
    metrics = Text(f" metrics  {observers or picture.discovery_url or 'none'}", "dim")
    console = [Text(f" console  {picture.console_url}")] if picture.console_url else []
    hint = [Text(f" {line}", "dim") for line in picture.hint.splitlines()]
    return [Text.assemble(title, " " * gap, where), *console, metrics, *hint]


def _health(picture: ReceivedState, most_lines: int) -> list[Text]:
    health = picture.health
    lines = [*picture.problem_lines, *map(progress_line, picture.rolls)]
    if picture.silent_s > SILENCE_SHOWN_S:
        health = assess(Observations(vrm_answers=False))
        lines = [health.summary]
    if len(lines) > most_lines:
        lines = [*lines[: max(most_lines - 1, 0)], "… see 'fusion status' for more"]
    heading = Text.assemble(" ", health_heading(health) if health is not None else "")
    return [heading, *(Text(f"   {line}") for line in lines)]


def _clusters(picture: ReceivedState, width: int, ascii_only: bool) -> list[Text]:
    clusters = picture.clusters
    name_width = _name_width([cluster.name for cluster in clusters], "CLUSTER")
    # Besides the bars: margin, name, hosts, two percentages with their capacities, and gaps.
    bar = max(1, min(30, (width - name_width - 54) // 2))
    lines = [
        Text(f" {'CLUSTER':<{name_width}}  {'HOSTS':<10}  {'CPU':<{bar + 19}}  MEMORY", "bold")
    ]
    for cluster in clusters[:MAX_CLUSTERS]:
        hosts = f"{cluster.hosts_normal}/{cluster.hosts}"
        cpu = _share(cluster.cpu_used_mhz, cluster.cpu_capacity_mhz)
        memory = _share(cluster.memory_used_bytes, cluster.memory_bytes)
        lines.append(
            Text.assemble(
                f" {_cut(cluster.name, name_width):<{name_width}}  ",
                (
                    f"{hosts:<10}  ",
                    "green"
                    if cluster.hosts_normal + cluster.hosts_standby == cluster.hosts
                    else "bold red",
                ),
                _bar(cpu, bar, ascii_only),
                f" {100 * cpu:3.0f} % {'of ' + format_mhz(cluster.cpu_capacity_mhz):<12}  ",
                _bar(memory, bar, ascii_only),
                f" {100 * memory:3.0f} % of {format_size(cluster.memory_bytes)}",
            )
        )
    if len(clusters) > MAX_CLUSTERS:
        lines.append(Text(f" … and {len(clusters) - MAX_CLUSTERS} more clusters", "dim"))
    return lines


def _vms(picture: ReceivedState) -> Text:
    counts = {state: count for state, count in picture.vm_states.items() if count}
    states = sorted(counts.items(), key=lambda item: (-item[1], item[0]))
    line = Text.assemble((" VMs  ", "bold"), f"{sum(picture.vm_states.values())}: ")
    for number, (state, count) in enumerate(states):
        line.append(" · " if number else "", "dim")
        line.append(f"{count} {state}", state_colour(state))
    return line if states else line.append("none")


def _services(states: Mapping[str, str]) -> list[Text]:
    """Return a line with the services that are not up, if there are any services."""
    if not states:
        return []
    line = Text.assemble((" Services  ", "bold"), f"{len(states)}: ")
    others = [(name, state) for name, state in states.items() if state != "up"]
    others.sort(key=lambda each: "down" not in each[1])
    line.append(f"{len(states) - len(others)} up", "green")
    for name, state in others:
        line.append(" · ", "dim").append(f"{name} {state}", state_colour(state))
    return [line]


def _hosts(hosts: Sequence[vrm.Host], width: int, room: int, ascii_only: bool) -> list[Text]:
    """Return the hosts in at most ``room`` lines, with a heading and the number of hidden ones."""
    if room < 2:
        return [Text(f" {len(hosts)} hosts; enlarge the terminal to list them", "dim")]
    columns = max(1, width // HOST_COLUMN_WIDTH) if len(hosts) > room - 1 else 1
    rows = room - 1
    shown = list(hosts)
    if len(hosts) > rows * columns:
        rows = max(1, room - 2)
        # Unhealthy hosts come first, then busy ones; ties by name keep the order stable.
        ordered = sorted(hosts, key=lambda host: (_healthy(host), -_load(host), host.spec.name))
        shown = ordered[: rows * columns]
    column_width = (width - 1) // columns
    name_width = _name_width([shorten(host.spec.name) for host in shown], "HOST")
    heading = Text(_host_heading(name_width, column_width), "bold")
    lines = [Text.assemble(*[heading] * columns)]
    rows = -(-len(shown) // columns)
    for row in range(rows):
        cells = [_host(host, name_width, column_width, ascii_only) for host in shown[row::rows]]
        lines.append(Text.assemble(*cells))
    hidden = len(hosts) - len(shown)
    if hidden:
        lines.append(
            Text(f" … and {hidden} more with lower load; list them with: fusion host list", "dim")
        )
    return lines


def _bar_width(name_width: int, column_width: int) -> int:
    # Besides the bars: margin, name, state, VMs, two percentages, and gaps.
    return max(4, min(40, (column_width - name_width - 36) // 2))


def _host_heading(name_width: int, column_width: int) -> str:
    bar = _bar_width(name_width, column_width)
    text = f" {'HOST':<{name_width}}  {'STATE':<12} {'VMS':>5}  {'CPU':<{bar + 6}}  MEMORY"
    return text.ljust(column_width)[:column_width]


def _host(host: vrm.Host, name_width: int, column_width: int, ascii_only: bool) -> Text:
    bar = _bar_width(name_width, column_width)
    state = "no quorum" if host.no_quorum else host_state(host)
    cpu = _load(host)
    memory = _share(host.memory_used_bytes, host.memory_bytes)
    line = Text.assemble(
        f" {_cut(shorten(host.spec.name), name_width):<{name_width}}  ",
        (f"{state:<12}", state_colour(state)),
        f" {host.vms:>5}  ",
        _bar(cpu, bar, ascii_only),
        f" {100 * cpu:3.0f} %  ",
        _bar(memory, bar, ascii_only),
        f" {100 * memory:3.0f} %",
    )
    line.pad_right(max(0, column_width - line.cell_len))
    return line


def _events(picture: ReceivedState, room: int) -> list[Text]:
    if room < 2:
        return []
    latest = list(picture.events)[-(room - 1) :]
    lines = [Text(" EVENTS", "bold")]
    for event in latest:
        lines.append(
            Text.assemble(
                (f" {clock(event['time_s']):>9}  ", "dim"),
                (event["message"].replace("\n", " "), SEVERITY_COLOURS[event["severity"]]),
            )
        )
    if not latest:
        lines.append(Text(" no events yet", "dim"))
    return lines


def _footer(picture: ReceivedState) -> Text:
    silent_s = picture.silent_s
    if silent_s > SILENCE_SHOWN_S:
        since = f"the VRM has not responded for {silent_s:.0f} s; showing the last known state"
        return Text(f" {picture.problem or since}", "bold red")
    return Text(f" Ctrl-C {picture.ctrl_c}", "dim")


def _bar(share: float, width: int, ascii_only: bool) -> Text:
    """Return a load bar: green, yellow from 70 %, red from 90 %."""
    filled = min(width, max(0, round(share * width)))
    if share > 0 and filled == 0:
        filled = 1
    colour = "red" if share >= 0.9 else "yellow" if share >= 0.7 else "green"
    full, empty = ("#", ".") if ascii_only else ("━", "─")
    return Text.assemble((full * filled, colour), (empty * (width - filled), "dim"))


def _share(used: float, capacity: float) -> float:
    return used / capacity if capacity else 0.0


def _load(host: vrm.Host) -> float:
    return _share(host.cpu_used_mhz, host.cpu_capacity_mhz)


def _healthy(host: vrm.Host) -> bool:
    return host_state(host) in ("normal", "maintenance")


def _name_width(names: Sequence[str], heading: str) -> int:
    return min(LONGEST_NAME, max(map(len, (*names, heading))))


def _cut(name: str, width: int) -> str:
    return name if len(name) <= width else name[: width - 1] + "…"
