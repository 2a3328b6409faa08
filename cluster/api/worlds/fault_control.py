"""Control of the faults of a datacenter that other processes run."""

from __future__ import annotations

from cluster.live.run.run_state import RunState
from cluster.runtime.faults import FaultControl
from cluster.runtime.network import Network


def fault_control(run: RunState, network: Network) -> FaultControl:
    """Return the object that injects and heals faults in ``run``, over ``network``.

    A simulated datacenter serves faults itself, so a gRPC client is enough.

    For a live datacenter the service runs in this process, since it signals processes of this
    machine. So it works on each machine of a cluster.
    """
    if run.world == "simulated":
        from cluster.rpc.faults import FaultClient

        return FaultClient(network)
    from cluster.live.chaos.by_hand import LiveFaults
    from cluster.roles.faults.service import FaultService

    return FaultService(LiveFaults(run, network), network)
