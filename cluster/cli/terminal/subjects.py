"""Directions to the main features, for people who type a feature's name as a command."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from cluster.runtime.parties import VRM
from fusion.errors import FusionError


def _actors() -> str:
    return (
        "each host is a Ray actor with its own gRPC agent. 'fusion host list' lists the hosts, and "
        "'fusion host show HOST' shows a host's process and agent address"
    )


def _switch() -> str:
    return (
        "the distributed switch is under 'fusion net': 'fusion net list' shows it, and "
        "'fusion net trace' follows a packet through it"
    )


def _fault_tolerance() -> str:
    return (
        "fault tolerance (FT) keeps a live standby of a VM: 'fusion ft list' shows the pairs with "
        "their checkpoints and heartbeats, and 'fusion vm protect VM' adds one"
    )


def _standby() -> str:
    return (
        "'fusion ft list' shows the standbys of FT VMs, and 'fusion drs set --power automatic' "
        "puts unneeded hosts on standby"
    )


def _migration() -> str:
    return (
        "'fusion vm migrate VM' starts a live migration, and 'fusion migration show' lists its "
        "pre-copy rounds and compression"
    )


def _metrics() -> str:
    from cluster.live.run.run_state import find

    try:
        where = f"are at {find().metrics_urls.get(VRM, '/metrics')}"
    except FusionError:
        where = "are served at an address that 'fusion up' prints"
    return (
        f"the Prometheus metrics {where}. 'fusion observe' shows them in Grafana, and "
        "'fusion docs metrics' lists them"
    )


def _logs() -> str:
    from cluster.live.run.run_state import find, home

    try:
        folder = f"{find().folder}/logs"
    except FusionError:
        folder = f"{home()}/DATACENTER/run-*/logs"
    return (
        "'fusion events' shows the event log, and 'fusion vm logs VM' shows the output of a VM's "
        f"program. The VRM and host log files are in {folder}"
    )


#: The words that people try for each subject, in the singular.
_WORDS: Mapping[Callable[[], str], str] = {
    _actors: "actor agent ray grpc hypervisor cna",
    _switch: "switch dvs vds dvswitch vswitch distributed-switch vlan uplink packet",
    _fault_tolerance: "fault-tolerance fault-tolerant heartbeat checkpoint takeover",
    _standby: "standby",
    _migration: "live-migration pre-copy precopy compression round",
    _metrics: "metric exporter scrape telemetry",
    _logs: "log",
}

#: Groups in which these words mean the same as at the top, unless the group has such a command.
_GROUPS = ("fusion", "fusion host")


def directions(group: str, word: str) -> str | None:
    """Return where to find the subject ``word``, which was typed as a command of ``group``."""
    forms = {word, word.removesuffix("s"), word.removesuffix("es")}
    for describe, words in _WORDS.items():
        if group in _GROUPS and forms & set(words.split()):
            return describe()
    return None
