"""Random rolling maintenance, as one of the actions of a simulated operator.

In a rolling maintenance (a *roll*), the VRM evacuates, patches and reboots hosts one after another.
Simulated runs start rolls at random while faults occur, to find defects in how the two interact.
``operations`` draws each action from the run's seed, and sends the request that is built here.
"""

from __future__ import annotations

from collections.abc import Sequence

from cluster.rpc.v1.rolling_pb2 import RollOrder
from cluster.simulated.operators.operator_action import OperatorAction

#: The action that this module adds, and how often it is drawn relative to other actions.
KINDS = {"roll": 12}

#: Limits of a roll: its hosts, and the maintenance time on each. They let it end within the run.
MOST_HOSTS = 2
MOST_WORK_S = 10.0


def roll_order(action: OperatorAction, hosts: Sequence[str]) -> RollOrder:
    """Return the request for a roll over consecutive ``hosts``.

    Every ``action`` has three random numbers between 0 and 1, which choose the parameters.
    """
    host_draw, duration_draw, options_draw = action.pick, action.amount, action.weight
    first_host = int(host_draw * len(hosts))
    # The two ranges overlap by half, so all four combinations are equally likely.
    vms_return_to_their_host = options_draw < 0.5
    may_use_failover_reserve = 0.25 < options_draw < 0.75
    return RollOrder(
        request_id=action.request_id,
        hosts=hosts[first_host : first_host + MOST_HOSTS],
        work_s=MOST_WORK_S * duration_draw,
        bring_back=vms_return_to_their_host,
        use_reserve=may_use_failover_reserve,
    )
