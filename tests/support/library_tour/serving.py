"""Tour of time, saved states and real ports. A running datacenter needs REST and libvirt."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from cluster import Datacenter, Refused


def tour(dc: Datacenter) -> list[object]:
    speed = dc.time.speed
    dc.time.pause()
    seen: list[object] = [dc.time.paused, dc.time.reached_speed]
    dc.time.set_speed(2)
    seen.append(dc.time.speed)
    dc.time.set_speed(speed)
    with suppress(Refused):  # as a live datacenter does
        dc.time.advance("1s")
    dc.time.resume()
    state = dc.save_state("tour")
    seen += [dc.time.paused, state.name, state.problem, dc.states["tour"] == state]
    state.delete()
    return [*seen, "tour" in dc.states, *_ports(dc)]


def _ports(dc: Datacenter) -> list[object]:
    is_here = dc.digest is not None
    assert dc.published == {}
    if is_here:
        dc.time.pause()  # otherwise its time, and so its digest, would depend on the machine
    rest = dc.serve_rest()
    seen: list[object] = [
        rest.user,
        Path(rest.certificate).is_file(),
        list(dc.serve_libvirt().uris),
    ]
    seen += ["cna-1" in dc.serve_grpc().addresses, "cna-1" in dc.serve_metrics().urls]
    if not is_here:  # a simulation would claim its name on this machine, and start a process
        assert dc.serve_commands() == dc.serve_grpc()
        assert dc.serve_console().url.startswith("http")
    return seen
