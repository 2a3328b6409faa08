"""``drs rule``: rules for the hosts of VMs, which every placement follows."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Annotated, Any

import typer

from cluster.api.operations import placement_rules as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.balancing import rule_from_message
from fusion.settings.balancing import Across

rules = typer.Typer(
    help="Manage affinity and anti-affinity rules for VMs and hosts.", no_args_is_help=True
)

Name = Annotated[str, typer.Argument(metavar="NAME", help="Name of the rule.")]
OfCluster = Annotated[
    str,
    typer.Option(
        "--cluster",
        "-c",
        metavar="CLUSTER",
        help="Cluster that the rule belongs to; needed only if ambiguous.",
    ),
]
Vms = list[str] | None


def _vms(option: str, help_text: str) -> Any:
    return typer.Option(option, metavar="VM", help=help_text)


def _hosts(option: str, help_text: str) -> Any:
    return typer.Option(option, metavar="HOST", help=help_text)


@rules.command("add")
def add_rule(
    name: Name,
    *,
    keep_together: Annotated[
        Vms, _vms("--keep-together", "Affinity: keep these VMs on the same host.")
    ] = None,
    keep_apart: Annotated[
        Vms, _vms("--keep-apart", "Anti-affinity: keep these VMs on different hosts.")
    ] = None,
    vms: Annotated[
        Vms, _vms("--vms", "VMs for a VM-host rule; use with one of the four options below.")
    ] = None,
    must_run_on: Annotated[Vms, _hosts("--must-run-on", "Run the VMs only on these hosts.")] = None,
    should_run_on: Annotated[Vms, _hosts("--should-run-on", "Prefer these hosts.")] = None,
    must_not_run_on: Annotated[
        Vms, _hosts("--must-not-run-on", "Never run the VMs on these hosts.")
    ] = None,
    should_not_run_on: Annotated[
        Vms, _hosts("--should-not-run-on", "Avoid these hosts if possible.")
    ] = None,
    should: Annotated[
        bool,
        typer.Option(
            "--should",
            help="With --keep-together or --keep-apart: make it a soft rule, which is ignored if "
            "no host satisfies it.",
        ),
    ] = False,
    across: Annotated[
        Across,
        typer.Option(
            "--across",
            help="With --keep-apart: put the VMs on different hosts, or spread them across racks.",
        ),
    ] = Across.HOSTS,
    cluster: OfCluster = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Add an affinity or anti-affinity rule.

    Specify VMs and hosts by name or pattern; patterns also match those created later. All VM and
    host options can be repeated. The next DRS run moves any VMs that violate the new rule.

    Examples:

    fusion drs rule add spread --keep-apart "db-*"

    fusion drs rule add tiers --keep-apart "web-*" --across racks --should

    fusion drs rule add licence --vms "db-*" --must-run-on cna-01 --must-run-on cna-02
    """
    _change(
        datacenter,
        lambda client: operations.add_rule(
            client,
            name,
            keep_together=keep_together,
            keep_apart=keep_apart,
            vms=vms,
            must_run_on=must_run_on,
            should_run_on=should_run_on,
            must_not_run_on=must_not_run_on,
            should_not_run_on=should_not_run_on,
            should=should,
            across=across,
            cluster=cluster,
        ),
        "added",
        json=json,
    )


@rules.command("list")
def list_rules(
    cluster: Annotated[
        str, typer.Argument(metavar="[CLUSTER]", help="Only show this cluster's rules.")
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List rules and the VMs that currently violate them."""
    found = ask(datacenter, lambda client: operations.list_rules(client, cluster))
    if json:
        output.document({"rules": [operations.rule_row(rule) for rule in found]})
        return
    from fusion.policy.rules import demand  # with numpy, which no other command needs

    columns = [
        Column("RULE", [rule.name for rule in found]),
        Column("CLUSTER", [rule.cluster for rule in found], dispensable=2),
        Column("REQUIREMENT", [demand(rule_from_message(rule)) for rule in found]),
        Column("ENABLED", ["yes" if rule.enabled else "no" for rule in found]),
        Column("VIOLATION", [rule.broken for rule in found]),
    ]
    tables.show(
        output.console(), columns, "There are no rules; add one with 'fusion drs rule add'."
    )


@rules.command("remove")
def remove_rule(
    name: Name, cluster: OfCluster = "", datacenter: DatacenterName = None, json: Json = False
) -> None:
    """Remove a rule."""
    _change(
        datacenter,
        lambda client: operations.remove_rule(client, name, cluster),
        "removed",
        json=json,
    )


@rules.command("enable")
def enable_rule(
    name: Name, cluster: OfCluster = "", datacenter: DatacenterName = None, json: Json = False
) -> None:
    """Re-enable a rule."""
    _change(
        datacenter,
        lambda client: operations.enable_rule(client, name, cluster, enabled=True),
        "enabled",
        json=json,
    )


@rules.command("disable")
def disable_rule(
    name: Name, cluster: OfCluster = "", datacenter: DatacenterName = None, json: Json = False
) -> None:
    """Disable a rule without removing it, for example during maintenance."""
    _change(
        datacenter,
        lambda client: operations.enable_rule(client, name, cluster, enabled=False),
        "disabled",
        json=json,
    )


def _change(
    datacenter: str | None,
    request: Callable[[RemoteConnection], Coroutine[Any, Any, Row]],
    done: str,
    *,
    json: bool,
) -> None:
    rule = ask(datacenter, request)
    if json:
        output.document(rule)
        return
    output.sentence(f"cluster {rule['cluster']}: rule {rule['name']} {done}")
    if rule["broken"] and rule["enabled"] and done != "removed":
        output.warning(f"the rule is currently violated: {rule['broken']}")
