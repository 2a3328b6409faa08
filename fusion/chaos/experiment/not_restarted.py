"""VMs that a failure has stopped, and that HA has not restarted by the end of a run."""

from __future__ import annotations

import re
from collections.abc import Iterator

from fusion.availability.guest_record.entries import DownCause
from fusion.chaos.experiment.evidence import UNDER_WAY, Run
from fusion.vms.guest_faults.faults import STAYS_DOWN

_NOT_RESTARTED = re.compile(
    r"VM (?P<vm>.+?) \(i-\d+\).* (?:waits for (?:a host|storage)|is not restarted): (?P<why>.+)"
)
_LEFT_DOWN = re.compile(rf"VM i-\d+ \((?P<vm>.+?)\) .*{STAYS_DOWN}")

_WAITS_FOR_STORAGE = (
    "frozen until the storage is back; storage_fault: restart in the cluster helps only if another "
    "host still reaches it"
)


def stated_reasons(run: Run) -> dict[str, str]:
    """Return the last reason for each VM that waits, or is not restarted."""
    return dict(_reasons(run))


def first_reasons(run: Run) -> dict[str, str]:
    """Return why each VM began to wait. Later reasons often hold only while hosts return."""
    found: dict[str, str] = {}
    for vm, why in _reasons(run):
        found.setdefault(vm, why)
    return found


def _reasons(run: Run) -> Iterator[tuple[str, str]]:
    """Yield each reason that an event gives for a VM in its last failover, after the VM's name."""
    began_s = {each.vm: each.began_s for each in run.recoveries}
    events = (it for it in run.events if it.kind in ("vm.failover.waits", "vm.failover.gave-up"))
    for event in events:
        found = _NOT_RESTARTED.match(event.message)
        if found and event.at_s >= began_s.get(found["vm"], event.at_s):
            yield found["vm"], found["why"]


def why_not_restarted(run: Run) -> dict[str, str]:
    """Return these VMs, each with the reason."""
    too_early = f"the failover has not ended; {run.advice_on_time}"
    found = {each.vm: too_early for each in run.lost_vms}
    silent = {each.vm for each in run.clients if run.ends_in_gap(each)}
    for left in (_LEFT_DOWN.match(event.message) for event in run.events):
        if left and left["vm"] in silent:
            found[left["vm"]] = "its failed guest stays down; write on_guest_fault: restart"
    for outage in run.guest_outages:
        if outage.is_open and outage.steps[-1].cause is DownCause.LEASE_ENDED:
            found.setdefault(outage.vm, _WAITS_FOR_STORAGE)
    stated = stated_reasons(run)
    for vm, failover in {each.vm: each for each in run.recoveries}.items():
        if reason := failover.outcome.partition("gave up: ")[2]:
            found[vm] = reason
        elif failover.outcome == UNDER_WAY and not failover.to_host:
            found[vm] = stated.get(vm, too_early)
    return found
