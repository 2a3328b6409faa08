"""The subcommands of ``fusion``, of which a command imports only the one that it runs.

All together take several times as long to import as most take to run. So the help, and the hints
for a wrong word, list stand-ins whose texts are from the table of the completion.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from typing import Any

import typer

from cluster.cli.command_table import Entry, command_entries

#: A function, or a ``Typer`` for a group.
Subcommand = Callable[..., Any]

#: Modules and names of the parts of each subcommand. The first part of a group has its help.
COMMANDS: Mapping[str, Sequence[str]] = {
    "demo": ("demo.story:demo",),
    "up": ("launch.up:up",),
    "down": ("launch.down:down",),
    "state": ("launch.states:states",),
    "status": ("resources.status:status",),
    "time": ("launch.time_commands:time_commands",),
    "console": ("console:console",),
    "cluster": ("resources.clusters:clusters",),
    "host": ("resources.hosts:hosts",),
    "vm": (
        "resources.vms:vms",
        "resources.vm_configuration:vm_configuration",
        "resources.vm_migration:vm_migration",
        "resources.vm_clones:vm_clones",
        "resources.vm_fault_tolerance:vm_fault_tolerance",
        "resources.vm_hot_plug:vm_hot_plug",
        "resources.export_import:vm_transfers",
        "resources.programs:vm_programs",
    ),
    "exec": ("resources.programs:exec_among_clients",),
    "template": ("resources.templates:templates",),
    "datastore": ("resources.datastores:datastores",),
    "array": ("resources.array_nodes:array_nodes",),
    "volume": ("resources.volumes:volumes",),
    "service": ("resources.services:services",),
    "guest-cluster": ("resources.guest_clusters:guest_clusters",),
    "client": ("resources.clients:clients",),
    "probe": ("resources.programs:probes",),
    "failover": ("resources.failovers:failovers",),
    "vrm": ("resources.vrm_nodes:vrm_nodes",),
    "site": ("resources.sites:sites",),
    "ft": ("resources.fault_tolerance:fault_tolerance",),
    "migration": ("resources.migrations:migrations",),
    "drs": ("resources.balancing:balancing",),
    "net": ("resources.networks:net",),
    "events": ("resources.events:events",),
    "alarm": ("resources.alarms:alarms",),
    "task": ("resources.tasks:tasks",),
    "collect": ("support:collect",),
    "audit": ("support:audit",),
    "observe": ("observe:observe",),
    "sim": ("sim.command:sim",),
    "study": ("study.command:study",),
    "chaos": ("chaos.command:chaos", "chaos.survey:chaos_survey", "chaos.inject:chaos_live"),
    "replay": ("sim.replay:replay",),
    "validate": ("files:validate",),
    "schema": ("schema:schema",),
    "import": ("imports.command:import_estate",),
    "traces": ("files:traces",),
    "docs": ("manual.command:docs",),
    "example": ("manual.command:example",),
}


def all_subcommands() -> dict[str, Subcommand]:
    """Import all subcommands, and return them by name."""
    return {name: _imported(name) for name in COMMANDS}


def needed_subcommands(first_word: str, second_word: str) -> dict[str, Subcommand]:
    """Return the subcommands for arguments that begin with these words, by name."""
    if first_word not in COMMANDS:
        return {name: _stand_in(command_entries()[f"fusion {name}"]) for name in COMMANDS}
    entry = command_entries()[f"fusion {first_word}"]
    inner = command_entries().get(f"fusion {first_word} {second_word}")
    if inner is None and "group_help" in entry:
        return {first_word: _listing_group(first_word, entry["group_help"])}
    if inner is not None and "part" in inner:
        return {first_word: _group_of([imported_part(inner["part"])])}
    return {first_word: _imported(first_word)}


def imported_part(place: str) -> Any:
    """Import and return the part at a place of ``COMMANDS``."""
    module, _, variable = place.partition(":")
    return getattr(import_module(f"cluster.cli.{module}"), variable)


def _imported(name: str) -> Subcommand:
    parts: list[Any] = [imported_part(place) for place in COMMANDS[name]]
    return _group_of(parts) if len(parts) > 1 else parts[0]


def _group_of(parts: Sequence[typer.Typer]) -> typer.Typer:
    group = typer.Typer(help=parts[0].info.help, no_args_is_help=True)
    for part in parts:
        group.add_typer(part)
    return group


def _listing_group(name: str, help_text: str) -> typer.Typer:
    """Return the group ``name`` with a stand-in for each of its commands."""
    group = typer.Typer(help=help_text, no_args_is_help=True)
    for path, entry in command_entries().items():
        parent, _, word = path.rpartition(" ")
        if parent == f"fusion {name}":
            group.command(word)(_stand_in(entry))
    return group


def _stand_in(entry: Entry) -> Subcommand:
    """Return a command that has nothing but its line in the help."""

    def stand_in() -> None:
        raise AssertionError("a command that is only listed was run")

    stand_in.__doc__ = entry["line"]
    return stand_in
