"""VMs that a failure has stopped, and that nothing has restarted by the end of a run."""

from __future__ import annotations

import re

from fusion.chaos.experiment.evidence import UNDER_WAY, ObservedEvent, Run

#: End of the event of a guest with ``on_guest_fault: leave``.
_LEFT = "until an operator reboots or stops the VM"

#: Beginning of an event about a VM. Agents name its ID first, and the VRM its name.
_VM = re.compile(r"VM (?:i-\w+ \((?!i-\w+\)))?([^\s)]+)")


def why_not_restarted(run: Run) -> dict[str, str]:
    """Return these VMs, each with the reason."""
    found = {
        each.vm: "its failover waits for a lease or a delay; lengthen the duration"
        for each in run.lost_vms
        if each.down_s is not None
    }
    end_s = run.looks[-1].at_s if run.looks else 0.0
    silent = {each.vm for each in run.clients if each.gaps and each.gaps[-1][1] >= end_s}
    for vm, event in _last_events(run, "vm.guest-fault").items():
        if vm in silent and event.message.endswith(_LEFT):
            found[vm] = "its guest has failed, and is left so; write on_guest_fault: restart"
    waits = _last_events(run, "vm.failover.waits")
    for vm, failover in {each.vm: each for each in run.recoveries}.items():
        if reason := failover.outcome.partition("gave up: ")[2]:
            found[vm] = reason
        elif failover.outcome == UNDER_WAY and not failover.to_host:
            has_waited = vm in waits and waits[vm].at_s >= failover.began_s
            reason = waits[vm].message.partition(": ")[2] if has_waited else ""
            found[vm] = reason or "its failover has not ended; lengthen the duration"
    return found


def _last_events(run: Run, kind: str) -> dict[str, ObservedEvent]:
    """Return the last event of ``kind`` of each VM."""
    events = (each for each in run.events if each.kind == kind)
    return {named[1]: each for each in events if (named := _VM.match(each.message))}
