"""``chaos inject``, ``heal`` and ``status``: single faults in a running datacenter."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.values import duration
from cluster.cli.terminal import output
from cluster.cli.terminal.options import DatacenterName, Json, percentage
from fusion.chaos.faults.given import kind_of
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import PLANES, Direction
from fusion.errors import InvalidInput

chaos_live = typer.Typer(no_args_is_help=True)

Kind = Annotated[str, typer.Argument(metavar="FAULT", help=f"Fault kind: {', '.join(FaultKind)}.")]
Targets = Annotated[
    list[str] | None,
    typer.Argument(
        metavar="TARGET...",
        help="Hosts, VMs or other targets, as names or patterns such as 'cna-*'. VRM and gateway "
        "faults don't need a target.",
    ),
]
Peers = Annotated[
    list[str] | None,
    typer.Option(
        "--peer",
        metavar="NAME",
        help="Other end of the affected links; can be repeated. Default: all peers.",
    ),
]
Planes = Annotated[
    list[str] | None,
    typer.Option(
        "--plane",
        metavar="PLANE",
        help=f"Affected network: {', '.join(PLANES)}; can be repeated. Default: all.",
    ),
]
Way = Annotated[
    Direction | None,
    typer.Option(
        "--direction",
        help="Direction to affect; out means from the targets to their peers. Default: both.",
    ),
]


@chaos_live.command()
def inject(
    fault: Kind,
    targets: Targets = None,
    *,
    lasts: Annotated[
        str,
        typer.Option(
            "--for",
            metavar="TIME",
            help="Heal the fault after this long, such as 30s; by default, it lasts until you run "
            "'fusion chaos heal'.",
        ),
    ] = "",
    leader_of: Annotated[
        str,
        typer.Option(
            metavar="SERVICE",
            help="Target this service's current leader VM, or its host for host and link faults.",
        ),
    ] = "",
    rack: Annotated[
        str,
        typer.Option(
            metavar="NAME", help="Target this whole rack, or only its hosts that match TARGET."
        ),
    ] = "",
    peer: Peers = None,
    plane: Planes = None,
    direction: Way = None,
    latency: Annotated[
        str | None, typer.Option(metavar="20ms", help="slow_link: latency added to each message.")
    ] = None,
    jitter: Annotated[
        str | None,
        typer.Option(
            metavar="5ms", help="slow_link: mean random delay added on top of the latency."
        ),
    ] = None,
    loss: Annotated[
        str | None,
        typer.Option(metavar="5%", help="lossy_link: percentage of packets to drop."),
    ] = None,
    duplication: Annotated[
        str | None,
        typer.Option(metavar="5%", help="lossy_link: percentage of calls to duplicate."),
    ] = None,
    percent: Annotated[
        float | None,
        typer.Option(
            parser=percentage,
            metavar="50%",
            help="load_burst: added load; slow_host, slow_uplink: lost capacity; "
            "full_datastore: fill level.",
        ),
    ] = None,
    bandwidth: Annotated[
        str | None, typer.Option(metavar="10Mbit/s", help="bandwidth: remaining bandwidth.")
    ] = None,
    down: Annotated[
        str | None,
        typer.Option(metavar="2s", help="flapping: how long the links are down in each cycle."),
    ] = None,
    up: Annotated[
        str | None,
        typer.Option(metavar="5s", help="flapping: how long the links are up in each cycle."),
    ] = None,
    written: Annotated[
        str | None,
        typer.Option(
            "--rate",
            metavar="500MiB/s",
            help="guest_memory_hog: memory write rate; guest_network_hog: network traffic rate.",
        ),
    ] = None,
    offset: Annotated[
        str | None,
        typer.Option(
            metavar="-30s",
            help="clock_offset: how far the clock is ahead; negative if it is behind.",
        ),
    ] = None,
    delay: Annotated[
        str | None,
        typer.Option(
            metavar="5s",
            help="late_ports: delay before the ports start passing traffic; switch_down: how "
            "long before the end of the fault its links come up.",
        ),
    ] = None,
    vlan: Annotated[
        str | None,
        typer.Option(metavar="20", help="wrong_vlan: VLAN to move the ports to."),
    ] = None,
    forecast: Annotated[
        bool,
        typer.Option(
            "--forecast", help="Only predict the impact, by simulating from the current state."
        ),
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> int:
    """Inject a fault into a running datacenter; it lasts until it is healed.

    With --for, the command waits, then heals the fault when the time is up or you press Ctrl-C.
    With --forecast, it only prints which VMs and services the fault would affect, and for how long.
    'fusion docs faults' describes every fault kind.

    Example: fusion chaos inject host_crash cna-01 --for 2m
    """
    from cluster.api.operations.faults import of_whole_rack, wanted_fault
    from cluster.cli.chaos import by_hand

    kind = kind_of(fault, "FAULT", "--rack NAME")
    given = {
        "peers": tuple(peer) if peer else None,
        "direction": direction,
        "planes": tuple(plane) if plane else None,
        "latency": latency,
        "jitter": jitter,
        "loss": loss,
        "duplication": duplication,
        "percent": percent,
        "bandwidth": bandwidth,
        "down": down,
        "up": up,
        "rate": written,
        "offset": offset,
        "delay": delay,
        "vlan": vlan,
    }
    lasts_s = duration(lasts, "--for") if lasts else 0.0
    if lasts_s and not kind.spec.takes_duration:
        output.note(f"--for: ignored because {kind} doesn't have a duration")
    if leader_of:
        if targets or rack:
            raise InvalidInput(
                f"--leader-of: can't be used with {'--rack' if rack else 'explicit targets'}"
            )
        targets = [by_hand.leader_target(datacenter, leader_of, kind)]
    is_whole_rack = bool(rack) and not targets
    if rack:
        targets = by_hand.rack_targets(datacenter, rack, targets or (), kind)
    wanted = wanted_fault(kind, targets or [], lasts_s, given, option_of)
    if is_whole_rack:
        wanted = of_whole_rack(wanted)
    if forecast:
        from cluster.cli.chaos.forecast import show_forecast

        return show_forecast(datacenter, wanted, json=json)
    return by_hand.inject(datacenter, wanted, json=json)


@chaos_live.command()
def heal(
    name: Annotated[
        str,
        typer.Argument(
            metavar="[ID]", help="Fault ID from 'fusion chaos status'; default: all faults."
        ),
    ] = "",
    *,
    every: Annotated[
        bool, typer.Option("--all", help="Heal everything; same as omitting the ID.")
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> int:
    """Heal one or all active faults, no matter which command injected them.

    Without an ID, this also powers on hosts whose process was killed. Hosts that were shut down or
    are on standby stay off.
    """
    from cluster.cli.chaos import by_hand

    if name and every:
        raise InvalidInput("--all: can't be used with an ID")
    return by_hand.heal(datacenter, name, json=json)


@chaos_live.command()
def status(datacenter: DatacenterName = None, json: Json = False) -> int:
    """List active faults and their effects, and any crashed hosts."""
    from cluster.cli.chaos import by_hand

    return by_hand.status(datacenter, json=json)


def option_of(key: str) -> str:
    """Return the name of a fault's ``key`` on the command line."""
    return {"targets": "TARGET", "peers": "--peer", "planes": "--plane"}.get(key, f"--{key}")
