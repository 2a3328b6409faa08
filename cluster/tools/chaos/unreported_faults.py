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

#: Severity of the event with which a task succeeds. That of a start follows the boot.
_INFO = vrm_pb2.SEVERITY_INFO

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
        yield from self._rebooted_s(fault, failover)
        # Only a start after a stop boots a new guest. A wake may bring back the faulty memory.
        stopped_s = min(self._events_s("vm.stop", fault, failover, _INFO), default=math.inf)
        starts_s = self._events_s("vm.start", fault, failover, _INFO)
        yield from (at_s for at_s in starts_s if at_s > stopped_s)

    def _rebooted_s(self, fault: ObservedFault, failover: vrm_pb2.Failover) -> Iterator[float]:
        """Yield the instants at which reboots by the host, or by order, should have ended."""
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
        reports_s = self._events_s("vm.guest-fault", fault, failover)
        # A new response also applies to a fault that the host has detected before.
        changes_s = [it for it in responses if it > min(reports_s, default=math.inf)]
        for at_s in (*crashes_s, *reports_s, *changes_s):
            if responses[max(it for it in responses if it <= at_s)] == GuestFaultResponse.RESTART:
                yield at_s + boot_s
        for order in orders:
            if order.action == "vm reboot" and order.at_s > fault.began_s:
                yield order.at_s + boot_s

    def _events_s(
        self, kind: str, fault: ObservedFault, failover: vrm_pb2.Failover, only: int | None = None
    ) -> list[float]:
        """Return the times of the VM's events since ``fault``, of any or ``only`` one severity."""
        # The report of a crash may arrive before its injection has returned.
        since_s = fault.began_s - SLACK_S * (fault.kind == FaultKind.GUEST_CRASH)
        times_s = (
            event.time_s - self.vrm_zero_s
            for event in self.events
            if event.vm == failover.vm and event.kind == kind and only in (None, event.severity)
        )
        return [max(it, fault.began_s) for it in times_s if it >= since_s]


def _hits(fault: ObservedFault, vm: str, kinds: Collection[str]) -> bool:
    return fault.kind in kinds and vm in fault.targets and vm not in fault.missed


def _ended_s(failover: vrm_pb2.Failover) -> float:
    return max(failover.ended_s, failover.detected_s)
