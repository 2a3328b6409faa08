"""Check of ports: each is known, and on loopback or with TLS."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, suppress
from typing import NamedTuple
from urllib.parse import urlsplit

from cluster.live.run.process_table import alive
from cluster.live.run.processes import processes_of
from cluster.live.run.run_state import RunState
from cluster.live.run.site_gateway import gateway_address
from cluster.runtime.parties import LAUNCHER
from cluster.system.listeners import Listener, SocketTables
from cluster.system.peers import OwnerCheck
from cluster.system.process_errors import UnknownProcessError
from cluster.system.processes import ListedProcess, listed, look_up, program_name
from cluster.system.sockets import ephemeral_start
from cluster.tools.support.audit.findings import Level, Report

CHECK = "ports"

#: Ports on which each worker of Ray, and its driver, take calls of Ray. The system chooses them.
_OF_A_WORKER = 1
_ALL = 1 << 16

#: Command lines of Ray's own programs.
_OF_RAY = re.compile(r"^ray-|[/\\]ray[/\\](?:_private|autoscaler|core|dashboard)[/\\]")


class Process(NamedTuple):
    """A process of a run, and the number of ports that Ray may open in it."""

    name: str
    pid: int
    ray_ports: int = 0


def check_ports(state: RunState, report: Report, tables: SocketTables | None = None) -> None:
    """Check the sockets of all processes of a run on this machine."""
    tables = tables or SocketTables()
    unread = []
    processes = _processes(state)
    has_found_any = False
    for process in processes:
        try:
            listeners = tables.listeners_of(process.pid)
        except UnknownProcessError:
            unread.append(process.name)
        except OSError:
            unread += [process.name] if look_up(process.pid) else []
        else:
            has_found_any |= bool(listeners)
            judge(state, process, listeners, report)
    if not has_found_any and tables.may_omit_sockets:  # every datacenter has some
        unread = [process.name for process in processes]
    if unread:
        report.unchecked.append(f"ports of {', '.join(unread)}: the OS doesn't show their sockets")
    with closing(OwnerCheck()) as check:
        if not check.can_tell:
            report.unchecked.append(
                f"users of {state.datacenter}'s ports: the OS doesn't tell which user has "
                "connected, so any local user can control the datacenter"
            )
    if state.tls:
        hint = "; run 'fusion audit' on each" if state.supervisor else ""
        report.unchecked.append(f"the other machines of {state.datacenter}{hint}")


def judge(state: RunState, process: Process, listeners: Sequence[Listener], report: Report) -> None:
    """Report the ``listeners`` of a process that are open to others, or not known."""
    own, secure = _known_ports(state)
    ray_ports = process.ray_ports
    several = bool(state.tls)
    # The likeliest port of Ray comes first: a high one, on loopback if there is one machine.
    for each in sorted(listeners, key=lambda it: (it.address.is_loopback == several, -it.port)):
        if each.protocol == "udp" and each.port >= ephemeral_start():
            continue  # a sender, such as that of syslog
        report.count("port")
        known = each.protocol == "tcp" and each.port in own
        of_ray = not known and each.protocol == "tcp" and ray_ports > 0
        ray_ports -= of_ray
        place = f"{each} of {process.name} (pid {process.pid})"
        if each.address.is_loopback:
            if not (known or of_ray):
                remedy = "find and remove the code that opens it, such as a policy"
                report.add(Level.LOW, CHECK, place, "is not one of the emulator's ports", remedy)
        elif known and (each.port in secure or (state.tls and not each.address.is_unspecified)):
            continue
        elif not (of_ray and state.tls):  # several machines require Ray's token
            _report_open(each, place, report, of_ray=of_ray and bool(state.ray_address))


def _report_open(listener: Listener, place: str, report: Report, *, of_ray: bool) -> None:
    where = "all interfaces" if listener.address.is_unspecified else "a non-loopback address"
    remedy = (
        "launch without --ray-address, or start that Ray with RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER=0"
        if of_ray
        else "bind it to 127.0.0.1, or stop whatever opened it; 'fusion down' closes it"
    )
    report.add(Level.HIGH, CHECK, place, f"listens on {where} without TLS", remedy)


def _known_ports(state: RunState) -> tuple[set[int], set[int]]:
    """Return the ports that the launch has chosen, and those of them that always have TLS."""
    pages = (state.api_url, state.console_url)
    urls = (*pages, *state.metrics_urls.values(), *state.observers.values())
    addresses = (*state.addresses.values(), *state.routes, *state.routes.values())
    own = {*_ports(urls), *_ports(f"//{each}" for each in (*addresses, gateway_address(state)))}
    own |= set(state.libvirt.ports.values() if state.libvirt else ())
    # Each node has three ports in a row: its own, that of its metrics, and that of its role.
    nodes = [state.addresses.get(node, "") for both in state.nodes.values() for node in both]
    own |= {port + 2 for port in _ports(f"//{each}" for each in nodes)}
    return own, set(_ports(url for url in pages if url.startswith("https:")))


def _ports(urls: Iterable[str]) -> Iterator[int]:
    for url in urls:
        with suppress(ValueError):
            if port := urlsplit(url).port:
                yield port


def _is_worker_of_ray(process: ListedProcess) -> bool:
    """Return whether it is one; except on Windows, they change their command lines to titles."""
    scripts = map(program_name, process.arguments[:3])
    return process.command.startswith("ray::") or "default_worker.py" in scripts


def _processes(state: RunState) -> list[Process]:
    """Return the processes of a run, with those that they have started."""
    recorded = [*filter(alive, [state.launcher]), *processes_of(state)]
    names = {each.pid: each.what for each in recorded}
    table = listed()
    parents = {each.pid: each.parent for each in table}
    while children := [pid for pid in parents if parents[pid] in names and pid not in names]:
        names |= {pid: f"a child of {names[parents[pid]]}" for pid in children}
    found = []
    for each in table:
        if (name := names.get(each.pid)) is None:
            continue
        if _is_worker_of_ray(each) or name == LAUNCHER:
            found.append(Process(name, each.pid, _OF_A_WORKER))
        else:
            found.append(Process(name, each.pid, _ALL if _OF_RAY.search(each.command) else 0))
    return found
