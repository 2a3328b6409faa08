"""Mistakes in an experiment file, each a sentence that starts with its place."""

from __future__ import annotations

from collections.abc import Mapping

from cluster.files.datacenter.schema.examples import EXAMPLES as OF_DATACENTERS
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from fusion.chaos.faults.kinds import FaultKind

#: Examples of values by key, where experiments have others than datacenter files.
EXAMPLES: Mapping[str, str] = {
    **{key: example for key, example in OF_DATACENTERS.items() if key != "faults.*"},
    "faults": "[{kind: host_crash, at: 10s, lasts: 60s, targets: cna-01}]",
    "hypotheses": "[vms_running_share >= 100%]",
    "expectations": "[lost_durable_entries == 0]",
    "live_expectations": "[longest_gap_s <= 300ms]",
    "aborts": "[vms_running_share < 50%]",
    "checks": "[{name: healthy, run: [etcdctl, endpoint, health]}]",
    "checks.name": "healthy",
    "orders": "[{at: 10s, migrate: web-01}]",
}

TO_THE_END = "omit lasts to keep the fault active until the end"


class ExperimentFileError(DatacenterFileError):
    """An invalid experiment file; ``str`` gives one mistake per line."""


def without_duration(kind: FaultKind) -> str:
    """Return the sentence that refuses a duration of ``kind``, with what decides its end."""
    ends = {
        FaultKind.REBOOT: ". It lasts until the host has booted; for a different duration, use "
        "host_crash",
        FaultKind.GUEST_CRASH: ". The VM's on_guest_fault decides whether it restarts",
    }
    return f"{kind} has no duration; remove this key{ends.get(kind, '')}"
