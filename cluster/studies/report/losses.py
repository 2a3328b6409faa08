"""Parts of a page that answer ``study --lose``: the answer, and a table by failure."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.page import section
from cluster.files.reports.tables import Cells, folded_table
from cluster.studies.loss_phrases import fate_of_vms, figures, other_harms, worst_case, worst_of
from fusion.base.names import capitalised
from fusion.health.vm_fates.words import format_by_reason
from fusion.policy.availability.overfilled_hosts import overfilling
from fusion.studies.loss_results import ClusterLosses, Loss, by_cluster
from fusion.units import format_count, format_percent

_MOST_ROWS = 200
#: Harmless failures that are shown without a click.
_MOST_UNFOLDED = 12

_LOADS = ("#Memory in use", "#Peak CPU demand", "#Time overloaded")


def loss_verdict(written: str, losses: Sequence[Loss]) -> Markup:
    """Return the answer for the ``losses`` for which ``written`` stands."""
    worst = worst_of(losses)
    fatal = sum(bool(loss.staying_down) for loss in losses)
    harms = list(other_harms(losses))
    fate = f"{worst.what}: {fate_of_vms(worst)}"
    if len(losses) == 1:
        answer, details = f"Without {fate}", harms
    elif fatal:
        answer = f"{fatal:,} of {len(losses):,} failures ({written}) would leave VMs down"
        details = [f"worst case: {fate}", *harms]
    else:
        answer = (
            f"In all {len(losses):,} failures ({written}), every VM can restart on another host"
        )
        details = harms
    sentences = [element("span", f"{capitalised(each)}.") for each in details]
    hue = "fail" if fatal else "inconclusive" if harms else "pass"
    text = element("p", element("strong", f"{answer}."), sentences)
    return element("div", text, class_=f"verdict losses {hue}")


def loss_section(written: str, losses: Sequence[Loss]) -> Markup:
    """Return the tables of the ``losses`` for which ``written`` stands, the worst first."""
    ordered = sorted(losses, key=lambda loss: loss.harm, reverse=True)
    fatal = [loss for loss in ordered if loss.staying_down]
    harmless = [loss for loss in ordered if not loss.staying_down]
    tables = [_fatal_table(fatal), _cluster_table(by_cluster(losses)), _harmless_table(harmless)]
    note = f"{written}, one at a time" if len(losses) > 1 else written
    return section("By failure", element("div", tables, class_="losses"), note)


def _fatal_table(losses: Sequence[Loss]) -> Markup | None:
    rows: list[Cells] = [
        (
            loss.what,
            f"{loss.vms:,}",
            f"{len(loss.staying_down):,}",
            *_loads(loss),
            "; ".join((format_by_reason(loss.staying_down), *_details(loss))),
        )
        for loss in losses[:_MOST_ROWS]
    ]
    headings = ("Lost", "#VMs", "#Would stay down", *_LOADS, "Reason")
    title = "Failures that leave VMs down"
    return folded_table(title, _count(losses), headings, rows, least=_MOST_ROWS)


def _harmless_table(losses: Sequence[Loss]) -> Markup | None:
    rows: list[Cells] = [
        (loss.what, f"{loss.vms:,}", *_loads(loss), "; ".join(_details(loss)))
        for loss in losses[:_MOST_ROWS]
    ]
    headings = ("Lost", "#VMs", *_LOADS, "Notes")
    title = "Failures that don't leave any VMs down"
    return folded_table(title, _count(losses), headings, rows, least=_MOST_UNFOLDED)


def _cluster_table(clusters: Sequence[ClusterLosses]) -> Markup | None:
    if len(clusters) < 2:
        return None
    columns = figures([each.effects.values() for each in clusters])
    rows: list[Cells] = [
        (each.cluster, *cells, each.worst[0], worst_case(each))
        for each, *cells in zip(clusters, *columns.values(), strict=True)
    ]
    headings = ("Cluster", *(f"#{title}" for title in columns), "Worst failure", "Notes")
    note = "worst values per cluster"
    return folded_table("Clusters", note, headings, rows, least=len(rows))


def _count(losses: Sequence[Loss]) -> str:
    more = f"; first {_MOST_ROWS} shown, see losses.csv for all" if len(losses) > _MOST_ROWS else ""
    return f"{format_count(len(losses), 'case')}{more}"


def _loads(loss: Loss) -> Iterator[str]:
    return map(format_percent, (loss.memory_load, loss.cpu_load, loss.cpu_short))


def _details(loss: Loss) -> Iterator[str]:
    yield from (each.why for each in loss.left_out[:1])
    if loss.by_hand:
        yield f"the loads include {format_count(loss.by_hand, 'VM')} that must be started manually"
    if loss.overfilled:
        yield overfilling(loss.overfilled)
    yield from map(str, loss.pools)
