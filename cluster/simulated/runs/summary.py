"""Runs as JSON documents."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from typing import Any

from cluster.simulated.runs.availability import Availability, merged
from cluster.simulated.runs.failure import RunFailure
from cluster.simulated.runs.meter import ClusterMeasures
from cluster.simulated.runs.outcome import RunFinding, RunOutcome
from fusion.chaos.experiment.evidence import OperatorRequest


def document_of(outcome: RunOutcome) -> dict[str, Any]:
    """Return one run; docs/reference/json.md defines every figure."""
    document = {
        "seed": outcome.seed,
        "digest": outcome.digest,
        "simulated_s": outcome.simulated_s,
        "wall_s": round(outcome.wall_s, 3),
        "events": outcome.events,
        "rpcs": outcome.rpcs,
        "timers": outcome.timers,
        "clusters": [_cluster(cluster) for cluster in outcome.clusters],
        "availability": _availability(outcome.availability),
        "services": [asdict(service) for service in outcome.services],
        "never_ran": [{"vms": list(each.vms), "why": each.why} for each in outcome.never_ran],
        "violations": [_finding(finding) for finding in outcome.violations],
        "failure": _failure(outcome.failure) if outcome.failure is not None else None,
    }
    if outcome.requests:
        document["requests"] = [_request(request) for request in outcome.requests]
    if outcome.policy_failures:
        document["policy_failures"] = [each._asdict() for each in outcome.policy_failures]
    if outcome.quiet is not None:
        document["skipped_s"] = outcome.quiet.skipped_s
        document["sampled_s"] = outcome.quiet.sampled_s
        document["not_skipped"] = [asdict(each) for each in outcome.quiet.not_skipped]
    if outcome.interrupted:
        document["interrupted"] = True
    return document


def campaign_document(
    outcomes: Sequence[RunOutcome], seeds: int, wall_s: float, interrupted: bool
) -> dict[str, Any]:
    """Return many runs, in the order of their seeds; ``seeds`` is the number requested."""
    document = {**tally(outcomes, seeds, wall_s), "interrupted": interrupted}
    by_seed = sorted(outcomes, key=lambda outcome: outcome.seed)
    return {**document, "runs": [document_of(outcome) for outcome in by_seed]}


def tally(outcomes: Sequence[RunOutcome], seeds: int, wall_s: float) -> dict[str, Any]:
    """Return totals of ``outcomes``."""
    return {
        "seeds": seeds,
        "finished": len(outcomes),
        "violations": sum(bool(outcome.violations) for outcome in outcomes),
        "failed": sum(outcome.failure is not None for outcome in outcomes),
        "wall_s": round(wall_s, 3),
        "seeds_per_s": round(len(outcomes) / wall_s, 3) if wall_s else 0.0,
        "availability": _availability(availability_of(outcomes)),
    }


def availability_of(outcomes: Sequence[RunOutcome]) -> Availability | None:
    """Return the availability of all runs together, if any run has arrays."""
    found = [each.availability for each in outcomes if each.availability is not None]
    return merged(found) if found else None


def _availability(measures: Availability | None) -> dict[str, Any] | None:
    if measures is None:
        return None
    return {
        "failovers": len(measures.failover_s),
        "failovers_given_up": measures.gave_up,
        "failover_p50_s": measures.percentile_s(50),
        "failover_p99_s": measures.percentile_s(99),
        "failover_max_s": measures.percentile_s(100),
        "rto_s": measures.rto_s,
        "failover_bound_s": measures.bound_s,
        "requests": measures.counts.requests,
        "answered": measures.counts.answered,
        "unsent": measures.counts.unsent,
        "pending": measures.counts.pending,
        "longest_gap_s": measures.longest_gap_s,
        "lost": measures.read_back.lost,
        "lost_durable": measures.read_back.lost_durable,
        "unread_ledgers": measures.read_back.unread,
        **({"pools_waited_s": measures.pools_waited_s} if measures.pools_waited_s else {}),
        **({"lost_volumes": measures.lost_volumes} if measures.lost_volumes else {}),
    }


def _cluster(cluster: ClusterMeasures) -> dict[str, Any]:
    hosts = cluster.hosts
    return {
        "name": cluster.name,
        "hosts": cluster.host_count,
        "cpu_utilisation": hosts.utilisation,
        "vm_seconds": cluster.vm_seconds,
        "vm_seconds_off": cluster.vm_seconds_off,
        "ready_s": cluster.ready_s,
        "energy_kwh": hosts.energy_kwh,
        "slatah": hosts.slatah,
        "pdm": hosts.pdm,
        "slav": hosts.slav,
        "esv": hosts.esv,
        "migrations": cluster.migrations.migrations,
        "hosts_with_vms": cluster.hosts_with_vms,
        "hosts_with_vms_at_end": cluster.hosts_with_vms_at_end,
        "ready_share": cluster.ready_share,
        "moves": cluster.migrations.moves,
        "returns": cluster.migrations.returns,
    }


def _request(request: OperatorRequest) -> dict[str, Any]:
    return {
        "at_s": request.at_s,
        "request": str(request),
        "outcome": request.outcome.value,
        "why": request.refused or request.waits,
        "ended_s": request.ended_s,
        "warning": request.warning,
    }


def _finding(finding: RunFinding) -> dict[str, Any]:
    return {
        "invariant": finding.invariant,
        "at_s": finding.at_s,
        "entities": list(finding.entities),
        "text": finding.text,
        "events": list(finding.events),
    }


def _failure(failure: RunFailure) -> dict[str, Any]:
    return {"at_s": failure.at_s, "text": failure.text, "traceback": failure.traceback}
