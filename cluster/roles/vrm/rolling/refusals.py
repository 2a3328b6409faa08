"""Obstacles in the plan of a roll, and the sentence with which the roll is refused."""

from __future__ import annotations

from collections.abc import Mapping

from cluster.rpc.v1 import rolling_pb2 as pb
from fusion.base.reasons import (
    Reason,
    about,
    caused_by,
    is_lack_of_room,
    obstacle_of,
    with_obstacle,
)
from fusion.policy.obstacles import NoRoomToLeave, obstacles_of
from fusion.spec import Datacenter
from fusion.unknowns.scope import unknowns_of_refusal
from fusion.unknowns.sentences import unknown_sentences

#: Obstacles that a refusal names at most.
NAMED = 3


def add_obstacle_of_host(plan: pb.RollPlan, host: str, reason: str) -> None:
    """Add a ``reason`` that no VM causes, unless it is empty or an earlier host has it too."""
    if not reason or any(reason == each.reason for each in plan.refusals):
        return
    lacks_room = is_lack_of_room(reason)
    plan.obstacles.add(host=host, reason=reason, lacks_room=lacks_room)
    refusal = plan.refusals.add(
        host=host, reason=reason, lacks_room=lacks_room, obstacle=obstacle_of(reason)
    )
    if isinstance(reason, Reason) and reason.remedy:
        refusal.summary = reason.brief
        refusal.remedies.append(reason.remedy)
    else:
        refusal.summary = f"has to wait: {reason}"


def add_stuck_vms(plan: pb.RollPlan, host: str, stuck: Mapping[str, str]) -> None:
    """Add the VMs that cannot leave ``host``; ``stuck`` has their reasons, by name."""
    for obstacle in obstacles_of(host, stuck):
        plan.refusals.add(
            host=host,
            vms=obstacle.vms,
            reason=about(host, obstacle.reason),
            lacks_room=is_lack_of_room(obstacle.reason),
            obstacle=obstacle_of(obstacle.reason),
            summary=obstacle.summary,
            remedies=obstacle.remedies,
        )
        reasons = {vm: stuck[vm] for vm in obstacle.vms}
        largest = obstacle.vms[0]
        if isinstance(stuck[largest], NoRoomToLeave):  # the total and its setting are said once
            reasons[largest] = obstacle.reason
        for vm, reason in reasons.items():
            plan.obstacles.add(host=host, vm=vm, reason=reason, lacks_room=is_lack_of_room(reason))


def why_refused(plan: pb.RollPlan, datacenter: Datacenter) -> str:
    """Return the first obstacles; of those that no VM causes only one, since they are alike."""
    general = [each for each in plan.refusals if not each.vms][:1]
    of_vms = [each for each in plan.refusals if each.vms]
    named: list[str] = []
    advised: set[str] = set()
    for each in [*general, *of_vms][:NAMED]:
        repeats_advice = each.lacks_room and advised.issuperset(each.remedies)
        named.append(f"{each.host} {each.summary}" if repeats_advice else each.reason)
        advised.update(each.remedies)
    if more := len(plan.refusals) - len(named):
        named.append(f"--dry-run lists {more} more")
    hosts = {each.host for each in plan.refusals}
    lacks_room = any(each.lacks_room for each in plan.refusals)
    named += unknown_sentences(unknowns_of_refusal(hosts, datacenter, lacks_room=lacks_room))
    # A general obstacle decides: during another roll, for example, room is only taken for a time.
    causes = (with_obstacle(each.reason, each.obstacle) for each in general or of_vms)
    return caused_by(f"rolling maintenance can't start: {'; '.join(named)}", *causes)


def busy_sentence(cluster: str) -> str:
    return (
        f"rolling maintenance is already in progress in cluster {cluster}; wait for it to finish, "
        "or cancel it"
    )
