"""Failovers of VMs whose guests had hung or crashed before their hosts failed.

The VRM counts them from the loss of the host, since the host had not reported the fault by then.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass

from cluster.rpc.v1 import vrm_pb2
from cluster.tools.chaos.outcomes import began_s
from fusion.availability.services.clients import own_clients
from fusion.chaos.experiment.evidence import ClientResult, ObservedFault
from fusion.chaos.faults.kinds import GUEST_BREAKDOWNS

#: Tasks that can end the fault of a guest, or change the response to it, even if they fail.
_MENDING = ("vm.reboot", "vm.stop", "vm.snapshot-restore", "vm.reconfigure")


@dataclass(frozen=True)
class UnreportedFaults:
    """Evidence of a run that began at ``zero_s`` by the clock of the VRM.

    The guests of the ``monitored`` VMs stay faulty until their failover.
    """

    faults: Sequence[ObservedFault]
    clients: Sequence[ClientResult]
    events: Sequence[vrm_pb2.Event]
    monitored: Collection[str]
    zero_s: float

    def backdated(self, failovers: Sequence[vrm_pb2.Failover]) -> Iterator[vrm_pb2.Failover]:
        """Yield the failovers; each begins no later than a fault that its guest still had."""
        ended_s: dict[str, float] = {}  # by VM, of its failover before
        for failover in failovers:
            vm, dated = failover.vm_name, deepcopy(failover)
            before_s = ended_s.get(vm, self.zero_s)
            for fault_s in self._lasting_s(failover, before_s - self.zero_s):
                dated.last_seen_s = min(began_s(dated), max(self.zero_s + fault_s, before_s))
            ended_s[vm] = max(failover.ended_s, failover.detected_s)
            yield dated

    def _lasting_s(self, failover: vrm_pb2.Failover, restarted_s: float) -> list[float]:
        """Return the instants of the faults after which a guest did not work until ``failover``."""
        vm, lost_s = failover.vm_name, began_s(failover) - self.zero_s
        faults_s = [
            it.began_s
            for it in self.faults
            if it.kind in GUEST_BREAKDOWNS and vm in it.targets and vm not in it.missed
        ]
        if not faults_s:
            return []
        clients = own_clients([it for it in self.clients if it.vm == vm])
        if clients := [it for it in clients if it.requests and it.complete]:
            worked_s = max(_silent_since_s(client, lost_s) for client in clients)
        elif vm in self.monitored and not any(
            event.vm == failover.vm and event.kind in _MENDING for event in self.events
        ):
            worked_s = restarted_s
        else:
            return []
        return [at_s for at_s in faults_s if worked_s <= at_s < lost_s]


def _silent_since_s(client: ClientResult, at_s: float) -> float:
    """Return the last answer before the gap that ``client`` had at ``at_s``, or that instant."""
    return next((from_s for from_s, to_s in client.gaps if from_s <= at_s <= to_s), at_s)
