"""Rolling maintenance of hosts: orders, plans and reports."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.arguments import several
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import task_row
from cluster.api.values import Duration
from cluster.rpc.rolling import NO_HOSTS, duration_s, is_patched, total
from cluster.rpc.v1 import rolling_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.rolling_pb2_grpc import RollingMaintenanceStub
from fusion.errors import InvalidInput

#: Time limit of a plan, which forecasts each migration of thousands of VMs.
PLAN_TIMEOUT_S = 180.0


async def roll_hosts(
    connection: Connection,
    hosts: Sequence[str] = (),
    *,
    cluster: Sequence[str] = (),
    work: Duration = 0,
    bring_back: bool = False,
    use_reserve: bool = False,
    with_disks: bool = False,
) -> vrm.Task:
    """Empty, work on and reboot the hosts with these names or patterns, one after the other."""
    order = _order(
        hosts, cluster, work, bring_back=bring_back, use_reserve=use_reserve, with_disks=with_disks
    )
    order.request_id = connection.request_id()
    stub = RollingMaintenanceStub(connection.channel)
    return await connection.call(stub.RollHosts, order, PLAN_TIMEOUT_S)


async def plan_roll(
    connection: Connection,
    hosts: Sequence[str] = (),
    *,
    cluster: Sequence[str] = (),
    work: Duration = 0,
    bring_back: bool = False,
    use_reserve: bool = False,
    with_disks: bool = False,
) -> Row:
    """Return the forecast and the obstacles of ``roll_hosts``, and change nothing."""
    order = _order(
        hosts, cluster, work, bring_back=bring_back, use_reserve=use_reserve, with_disks=with_disks
    )
    stub = RollingMaintenanceStub(connection.channel)
    return plan_row(await connection.call(stub.PlanRoll, order, PLAN_TIMEOUT_S))


async def list_rolls(connection: Connection, *, under_way: bool = False) -> list[Row]:
    """Return all rolls or those ``under_way``, the oldest first."""
    stub = RollingMaintenanceStub(connection.channel)
    answer = await connection.call(stub.ListRolls, pb.ListRollsQuery(under_way=under_way))
    return [roll_row(roll) for roll in answer.rolls]


def _order(
    hosts: Sequence[str],
    clusters: Sequence[str],
    work: Duration,
    *,
    bring_back: bool,
    use_reserve: bool,
    with_disks: bool,
) -> pb.RollOrder:
    order = pb.RollOrder(
        hosts=_names(hosts, "HOST"),
        clusters=_names(clusters, "--cluster"),
        work_s=values.duration(work, "--work"),
        bring_back=values.switch(bring_back, "--return"),
        use_reserve=values.switch(use_reserve, "--use-reserve"),
        with_disks=values.switch(with_disks, "--with-disks"),
    )
    if clusters and not order.clusters:  # else an empty variable would choose all clusters
        raise InvalidInput("--cluster: the name is empty; see 'fusion cluster list'")
    if not (order.hosts or order.clusters):
        raise InvalidInput(NO_HOSTS)
    return order


def _names(given: Sequence[str], place: str) -> list[str]:
    lists = [values.text(each, place) for each in several(given)]
    return [name for each in lists for name in each.split(",") if name]


def plan_row(plan: pb.RollPlan) -> Row:
    return {
        "passed": not plan.obstacles,
        **_turns(plan.turns),
        "obstacles": [
            {"host": it.host, "vm": it.vm or None, "reason": it.reason} for it in plan.obstacles
        ],
        "refusals": [_refusal(each) for each in plan.refusals],
        "clusters": _clusters(plan),
        "notes": list(plan.notes),
    }


def _refusal(refusal: pb.RollRefusal) -> Row:
    return {
        "host": refusal.host,
        "vms": list(refusal.vms),
        "reason": refusal.reason,
        "summary": refusal.summary,
        "remedies": list(refusal.remedies),
    }


def _clusters(plan: pb.RollPlan) -> list[Row]:
    refused = {each.host for each in plan.obstacles}
    turns_of: dict[str, list[pb.HostTurn]] = {}
    for turn in plan.turns:
        if turn.cluster:  # rolls of earlier versions have none
            turns_of.setdefault(turn.cluster, []).append(turn)
    return [
        {
            "name": name,
            "passed": refused.isdisjoint(turn.host for turn in turns),
            "hosts": [turn.host for turn in turns],
            "duration_s": duration_s(total(turns)),
        }
        for name, turns in turns_of.items()
    ]


def roll_row(roll: pb.Roll) -> Row:
    task = task_row(roll.task)
    return {
        "task": task["id"],
        **{key: task[key] for key in ("status", "reason", "started_s", "ended_s")},
        **_turns(roll.turns),
        "remaining": [turn.host for turn in roll.turns if not is_patched(turn)],
        "warnings": list(roll.warnings),
        "plan": plan_row(roll.plan),
    }


def _turns(turns: Sequence[pb.HostTurn]) -> Row:
    hosts = [
        {"host": it.host, "cluster": it.cluster or None, "phase": _phase(it), **_figures(it)}
        for it in turns
    ]
    return {**_figures(total(turns)), "hosts": hosts}


def _phase(turn: pb.HostTurn) -> str:
    return pb.RollPhase.Name(turn.phase).removeprefix("ROLL_PHASE_").lower()


def _figures(turn: pb.HostTurn) -> Row:
    return {
        "duration_s": duration_s(turn),
        "wait_s": turn.wait_s,
        "evacuation_s": turn.evacuation_s,
        "work_s": turn.work_s,
        "boot_s": turn.boot_s,
        "return_s": turn.return_s,
        "migrations": turn.migrations,
        "longest_pause_s": turn.longest_pause_s if turn.longest_pause_s >= 0 else None,
        "throttle_share": turn.throttle_share if turn.throttle_share >= 0 else None,
        "without_reserve_s": turn.without_reserve_s,
        "unprotected_s": turn.unprotected_s,
    }
