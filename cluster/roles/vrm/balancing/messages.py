"""Messages about the recommendations of plans."""

from __future__ import annotations

from cluster.roles.vrm.balancing.recommendations import MIGRATE, POWER_OFF, POWER_ON
from cluster.rpc.v1.balancing_pb2 import Recommendation
from fusion.policy.balancing.loads import loads_of
from fusion.policy.balancing.sentences import why_moved, why_switched
from fusion.policy.balancing.state import ClusterState, Move, Plan, Switch
from fusion.vms.states import vm_id


def recommendations_of(cluster: str, state: ClusterState, plan: Plan) -> list[Recommendation]:
    """Return the recommendations of ``plan``, without numbers.

    ``depends_on`` has places in this list.
    """
    cpu = loads_of(state).cpu
    moves = [_move(cluster, state, move, why_moved(state, plan, move, cpu)) for move in plan.moves]
    return moves + [_switch(cluster, state, switch) for switch in plan.switches]


def _move(cluster: str, state: ClusterState, move: Move, why: str) -> Recommendation:
    hosts, vms = state.hosts, state.vms
    return Recommendation(
        cluster=cluster,
        action=MIGRATE,
        vm=vm_id(int(vms.numbers[move.vm])),
        vm_name=vms.names[move.vm],
        host=hosts.names[move.source],
        destination=hosts.names[move.destination],
        reason=move.reason,
        why=why,
        host_load_before=move.source_loads[0],
        host_load_after=move.source_loads[1],
        destination_load_before=move.destination_loads[0],
        destination_load_after=move.destination_loads[1],
        deviation_before=move.deviations[0],
        deviation_after=move.deviations[1],
        gain_s=move.gain_s,
        cost_s=move.cost_s,
        duration_s=float(vms.duration_s[move.vm]),
        depends_on=move.after,
    )


def _switch(cluster: str, state: ClusterState, switch: Switch) -> Recommendation:
    return Recommendation(
        cluster=cluster,
        action=POWER_ON if switch.on else POWER_OFF,
        host=state.hosts.names[switch.host],
        reason=switch.reason,
        why=why_switched(state, switch),
        host_load_before=switch.loads[0],
        host_load_after=switch.loads[1],
        depends_on=switch.after,
    )
