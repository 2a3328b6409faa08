"""Answer to ``study --lose`` as text or JSON."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict
from typing import Any

from cluster.cli.terminal import columns
from cluster.cli.terminal.columns import SHORTEST_NAME, Column
from cluster.cli.terminal.text import paragraph, table_width
from cluster.studies.loss_phrases import (
    fate_of_vms,
    figures,
    outcome,
    shortage,
    worst_case,
    worst_of,
)
from fusion.base.shared_reasons import SharedReason, grouped, sentences
from fusion.policy.availability.overfilled_hosts import overfilling
from fusion.studies.loss_results import ClusterLoss, ClusterLosses, Loss, by_cluster
from fusion.studies.pool_losses import PoolLoss
from fusion.units import format_count

#: Losses of one cluster that a terminal lists; JSON and CSV have all.
_MOST_ROWS = 12


def losses_text(written: str, losses: Sequence[Loss]) -> Iterator[str]:
    """Yield the result of all losses for which ``written`` stands, the worst first."""
    if len(losses) > 1:
        yield f"{written}: {len(losses):,} failures, one at a time: {outcome(losses)}"
    clusters = by_cluster(losses)
    worst = worst_of(losses)
    heading = f"{worst.what}: {fate_of_vms(worst)}"
    if len(clusters) > 1:
        if worst.staying_down or len(losses) == 1:
            yield heading
        yield from _of_estate(clusters, losses)
        return
    yield heading
    yield from _details(worst)
    yield from _pools(losses, shown=worst)
    if clusters:
        yield from _harmful_losses(clusters[0])


def _of_estate(clusters: Sequence[ClusterLosses], losses: Sequence[Loss]) -> Iterator[str]:
    """Yield a row for each cluster, and the reasons below."""
    yield from _table("CLUSTER", {each.cluster: each.effects.values() for each in clusters})
    by_reason: dict[tuple[str, str], list[str]] = {}
    for each in clusters:
        if why := worst_case(each):
            by_reason.setdefault((_occasion(each), why), []).append(each.cluster)
    for (occasion, why), names in by_reason.items():
        yield from paragraph(f"{', '.join(names)}{occasion}: {why}", indent=2)
    across_clusters = [loss for loss in losses if len(loss.clusters) > 1]
    yield from _pools(across_clusters, shown=losses[0] if len(losses) == 1 else None)


def _occasion(cluster: ClusterLosses) -> str:
    """Return the words for the worst loss of a cluster, if another one is harmless."""
    what, worst = cluster.worst
    is_always_harmed = all(any(effect.harm) for effect in cluster.effects.values())
    if is_always_harmed or not any(worst.harm):
        return ""
    return f" without {what}"


def _harmful_losses(cluster: ClusterLosses) -> Iterator[str]:
    effects = cluster.effects.items()
    harmful = [
        (what, [effect]) for what, effect in effects if effect.stay_down or effect.overfilled
    ]
    if len(harmful) > 1:
        yield from _table("WITHOUT", dict(harmful[:_MOST_ROWS]))
    if len(harmful) > _MOST_ROWS:
        yield f"and {len(harmful) - _MOST_ROWS:,} more"


def _table(title: str, rows: Mapping[str, Collection[ClusterLoss]]) -> Iterator[str]:
    table = [Column(title, list(rows), shortest=SHORTEST_NAME)]
    for name, cells in figures(list(rows.values())).items():
        table.append(Column(name.upper(), cells, right=True))
    return columns.lines([column for column in table if not column.is_empty], table_width())


def _details(loss: Loss) -> Iterator[str]:
    details = sentences(loss.left_out, _cannot_run(loss))
    if loss.awaiting_drs:
        details.append(
            "a study doesn't migrate VMs; run 'fusion chaos survey' to see whether DRS can make "
            "room"
        )
    if loss.by_hand:
        vms = format_count(loss.by_hand, "VM")
        details.append(f"other hosts have room for {vms} without HA, which you can start manually")
    if loss.overfilled:
        details.append(overfilling(loss.overfilled))
    if loss.busiest and (loss.overfilled or loss.cpu_short or not loss.left_out):
        memory = f"memory utilisation would be {100 * loss.memory_load:.0f} %"
        peak = f"peak CPU demand would be {100 * loss.cpu_load:.0f} % on {loss.busiest}"
        details.append("; ".join(filter(None, (memory, peak, shortage(loss.cpu_short)))))
    for detail in details:
        yield from paragraph(detail, "  ")


def _cannot_run(loss: Loss) -> str:
    return "cannot run" if any(pool.blocked_vms for pool in loss.pools) else "cannot run elsewhere"


def _pools(losses: Sequence[Loss], shown: Loss | None) -> Iterator[str]:
    """Yield the effects of the loss that is ``shown``, and for each pool a worse one, if any.

    If no loss is shown, pools that only stall and then rebuild are left out.
    """
    worst: dict[str, tuple[Loss, PoolLoss]] = {}
    for loss in filter(None, (shown, *losses)):
        for each in loss.pools:
            if each.pool not in worst or each.harm > worst[each.pool][1].harm:
                worst[each.pool] = loss, each
    for each in shown.pools if shown else ():
        yield from paragraph(str(each), "  ")
    for loss, each in worst.values():
        is_troubled = each.blocked_vms > 0 or each.rebuilt_s is None
        if loss is not shown and (shown or is_troubled):
            yield from paragraph(f"{loss.what} is the worst loss for {each}", indent=2)


def loss_document(written: str, loss: Loss) -> dict[str, Any]:
    return {
        "lose": written,
        "what": loss.what,
        "hosts": list(loss.hosts),
        "vms": loss.vms,
        "stay_down": reasons_document(grouped(loss.staying_down)),
        "without_host": loss.without_host,
        "left_out": reasons_document(loss.left_out),
        "memory_load": loss.memory_load,
        "cpu_load": loss.cpu_load,
        "cpu_short": loss.cpu_short,
        "by_hand": loss.by_hand,
        "drs_may_make_room": loss.awaiting_drs,
        "without_standby": loss.without_standby,
        "busiest": loss.busiest,
        "blocked": reasons_document(loss.blocked),
        "pools": [asdict(each) for each in loss.pools],
        "overfilled": list(loss.overfilled),
        "clusters": [asdict(each) for each in loss.clusters],
    }


def reasons_document(reasons: Iterable[SharedReason]) -> list[dict[str, Any]]:
    return [{"vms": list(each.vms), "why": each.why} for each in reasons]
