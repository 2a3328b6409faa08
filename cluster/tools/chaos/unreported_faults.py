"""Failovers of VMs whose guests had hung or crashed before their hosts failed.

The VRM counts them from the loss of the host, since the host had not reported the fault by then.
Here a fault lasts until that loss, unless there is evidence that the guest worked again.
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass

import numpy as np

from cluster.rpc.v1 import vrm_pb2
from cluster.tools.chaos.client_results import SLACK_S
from cluster.tools.chaos.measurements import ClientRequests
from cluster.tools.chaos.outcomes import began_s
from fusion.chaos.experiment.evidence import ObservedFault, OperatorRequest, OrderOutcome
from fusion.chaos.faults.kinds import GUEST_BREAKDOWNS, FaultKind
from fusion.spec import Datacenter
from fusion.vms.guest_faults.faults import GuestFaultResponse

#: Orders that end the fault of a guest. A start or a restore may bring back the faulty memory.
_MENDING = ("vm reboot", "vm stop")

_NEW_RESPONSE = re.compile(r"--on-guest-fault[= ](\w+)")


@dataclass(frozen=True, kw_only=True)
class UnreportedFaults:
    """Evidence of a run, which began at the two given instants of the VRM and the gateway."""

    datacenter: Datacenter
    faults: Sequence[ObservedFault]
    orders: Sequence[OperatorRequest]
    events: Sequence[vrm_pb2.Event]
    requests: ClientRequests
    vrm_zero_s: float
    gateway_zero_s: float

    def backdated(self, failovers: Sequence[vrm_pb2.Failover]) -> Iterator[vrm_pb2.Failover]:
        """Yield the failovers; each begins no later than a fault that its guest still had."""
        earlier: dict[str, list[vrm_pb2.Failover]] = {}  # by VM
        for failover in failovers:
            before, dated = earlier.setdefault(failover.vm_name, []), failover
            lasting_s = [it.began_s for it in self.faults if self._lasts(it, failover, before)]
            if lasting_s:
                since_s = max([self.vrm_zero_s + min(lasting_s), *map(_ended_s, before)])
                dated = deepcopy(failover)
                dated.last_seen_s = min(began_s(failover), since_s)
            before.append(failover)
            yield dated

    def _lasts(
        self, fault: ObservedFault, failover: vrm_pb2.Failover, before: Sequence[vrm_pb2.Failover]
    ) -> bool:
        """Return whether ``fault`` kept a guest from working until the loss of ``failover``."""
        vm, lost_s = failover.vm_name, began_s(failover) - self.vrm_zero_s
        if not _hits(fault, vm, GUEST_BREAKDOWNS) or fault.began_s >= lost_s:
            return False
        rows = [row for row, client in enumerate(self.datacenter.clients) if client.vms == (vm,)]
        requests = self.requests.rows(np.isin(self.requests.client, rows))
        sent_s = requests.sent_s - self.gateway_zero_s
        ended_s = requests.ended_s - self.gateway_zero_s
        # An answer proves nothing if it came from the restarted VM, or was on its way.
        answered = requests.answered & (ended_s < failover.detected_s - self.vrm_zero_s)
        if (answered & (sent_s > fault.began_s + SLACK_S)).any():
            return False
        mended_s = min(self._mended_s(fault, failover, before), default=math.inf)
        is_asked_in_vain = ~answered & (ended_s > mended_s) & (sent_s < lost_s - SLACK_S)
        return mended_s >= lost_s or bool(is_asked_in_vain.any())

    def _mended_s(
        self, fault: ObservedFault, failover: vrm_pb2.Failover, before: Sequence[vrm_pb2.Failover]
    ) -> Iterator[float]:
        """Yield the instants at which the guest of ``failover`` should have worked again."""
        for earlier in before:
            hit_new_guest = 0 <= earlier.started_s <= self.vrm_zero_s + fault.began_s
            ended_s = _ended_s(earlier) - self.vrm_zero_s
            if ended_s > fault.began_s and not hit_new_guest:
                yield ended_s
        vm = failover.vm_name
        spec = next((it.spec for it in self.datacenter.vms if it.spec.name == vm), None)
        boot_s, first = (spec.boot_s, str(spec.on_guest_fault)) if spec else (0.0, "")
        orders = [it for it in self.orders if it.vm == vm and it.outcome is OrderOutcome.DONE]
        responses = {-math.inf: first} | {
            it.at_s: found[1] for it in orders if (found := _NEW_RESPONSE.search(it.arguments))
        }
        # A host detects a crash at once, but a hang only after the guest has executed for a while.
        crashes = (it for it in self.faults if _hits(it, vm, (FaultKind.GUEST_CRASH,)))
        crashes_s = [it.began_s for it in crashes if it.began_s >= fault.began_s]
        reports_s = [
            event.time_s - self.vrm_zero_s
            for event in self.events
            if event.vm == failover.vm and event.kind == "vm.guest-fault"
        ]
        # The report of a crash may arrive before its injection has returned.
        early_s = SLACK_S * (fault.kind == FaultKind.GUEST_CRASH)
        known_s = [max(it, fault.began_s) for it in reports_s if it >= fault.began_s - early_s]
        known_s += [it for it in responses if it > min(known_s, default=math.inf)]

        def response(at_s: float) -> str:
            return responses[max(since_s for since_s in responses if since_s <= at_s)]

        # Only the VRM stops a VM, so it has to know of the fault.
        yield from (at_s + boot_s for at_s in known_s if response(at_s) == GuestFaultResponse.STOP)
        for at_s in (*crashes_s, *known_s):
            if response(at_s) == GuestFaultResponse.RESTART:
                yield at_s + boot_s
        for order in orders:
            if order.action in _MENDING and order.at_s > fault.began_s:
                yield order.at_s + boot_s


def _hits(fault: ObservedFault, vm: str, kinds: Collection[str]) -> bool:
    return fault.kind in kinds and vm in fault.targets and vm not in fault.missed


def _ended_s(failover: vrm_pb2.Failover) -> float:
    return max(failover.ended_s, failover.detected_s)
