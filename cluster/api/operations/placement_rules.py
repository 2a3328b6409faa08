"""Rules for the hosts of VMs, which every placement follows."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1.balancing_pb2_grpc import PlacementRulesStub
from fusion.errors import InvalidInput
from fusion.settings.balancing import Across, RuleKind, Strength


async def list_rules(
    connection: Connection, cluster: str = "", only: str = ""
) -> list[pb.PlacementRule]:
    stub = PlacementRulesStub(connection.channel)
    request = pb.ListRulesRequest(cluster=cluster, only=only)
    return list((await connection.call(stub.ListRules, request)).rules)


async def add_rule(
    connection: Connection,
    name: str,
    *,
    keep_together: Sequence[str] | None = None,
    keep_apart: Sequence[str] | None = None,
    vms: Sequence[str] | None = None,
    must_run_on: Sequence[str] | None = None,
    should_run_on: Sequence[str] | None = None,
    must_not_run_on: Sequence[str] | None = None,
    should_not_run_on: Sequence[str] | None = None,
    should: bool = False,
    across: str = Across.HOSTS,
    cluster: str = "",
) -> Row:
    """Add a rule with exactly one demand. VMs and hosts are names or patterns."""
    values.switch(should, "should")
    across = values.word(Across, across, "--across")
    demands = {
        "--keep-together": (RuleKind.TOGETHER, Strength.MUST, keep_together),
        "--keep-apart": (RuleKind.APART, Strength.MUST, keep_apart),
        "--must-run-on": (RuleKind.HOSTS, Strength.MUST, must_run_on),
        "--should-run-on": (RuleKind.HOSTS, Strength.SHOULD, should_run_on),
        "--must-not-run-on": (RuleKind.HOSTS, Strength.MUST_NOT, must_not_run_on),
        "--should-not-run-on": (RuleKind.HOSTS, Strength.SHOULD_NOT, should_not_run_on),
    }
    given = {option: demanded for option, demanded in demands.items() if demanded[2]}
    if len(given) != 1:
        raise InvalidInput(
            f"{' and '.join(given)} are separate rules; add them one at a time"
            if given
            else f"a rule needs one of {', '.join(demands)}"
        )
    ((option, (kind, strength, names)),) = given.items()
    of_hosts = kind is RuleKind.HOSTS
    if of_hosts and not vms:
        raise InvalidInput(f"{option} needs --vms, the VMs it applies to")
    if vms and not of_hosts:
        raise InvalidInput(
            f"--vms: not needed, because {option} names the VMs; repeat that option for more VMs"
        )
    if across is Across.RACKS and kind is not RuleKind.APART:
        raise InvalidInput("--across: only valid with --keep-apart")
    if should and of_hosts:
        raise InvalidInput("--should: use --should-run-on or --should-not-run-on")
    rule = pb.PlacementRule(
        cluster=cluster,
        name=name,
        kind=kind,
        strength=Strength.SHOULD if should else strength,
        vms=vms if of_hosts else names,
        hosts=names if of_hosts else [],
        enabled=True,
        across=across,
    )
    stub = PlacementRulesStub(connection.channel)
    return rule_row(await connection.call(stub.AddRule, pb.AddRuleRequest(rule=rule)))


async def remove_rule(connection: Connection, name: str, cluster: str = "") -> Row:
    """Remove a rule; ``cluster`` can be empty if only one has it."""
    stub = PlacementRulesStub(connection.channel)
    request = pb.RemoveRuleRequest(cluster=cluster, name=name)
    return rule_row(await connection.call(stub.RemoveRule, request))


async def enable_rule(
    connection: Connection, name: str, cluster: str = "", *, enabled: bool = True
) -> Row:
    """Enable or disable a rule; ``cluster`` can be empty if only one has it."""
    stub = PlacementRulesStub(connection.channel)
    request = pb.EnableRuleRequest(cluster=cluster, name=name, enabled=enabled)
    return rule_row(await connection.call(stub.EnableRule, request))


def rule_row(rule: pb.PlacementRule) -> Row:
    """Return ``rule`` as ``--json`` prints it."""
    return {
        "name": rule.name,
        "cluster": rule.cluster,
        "kind": rule.kind,
        "strength": rule.strength,
        "vms": list(rule.vms),
        "hosts": list(rule.hosts),
        "across": rule.across or Across.HOSTS.value,
        "enabled": rule.enabled,
        "broken": rule.broken or None,
    }
