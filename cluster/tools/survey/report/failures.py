"""Tables of all single failures: against all services, and by what becomes of the VMs."""

from __future__ import annotations

from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.files.reports.tables import Cells, grid
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.result import Loss, SingleFailure, SurveyResult
from cluster.tools.survey.terminal.clusters import by_cluster, ungrouped
from cluster.tools.survey.terminal.failure_words import by_harm_to_vms, data_lost_in, other_effects
from cluster.tools.survey.terminal.words import remarks_on_parts, span
from fusion.chaos.experiment.formatting import NOTHING, format_count
from fusion.health.vm_fates.words import format_reasons, format_returned

#: From this number on, the names of services are written upright.
_UPRIGHT = 7

#: A service that is away for less than this is hardly missed.
_SHORT_S = 5.0


def failures(result: SurveyResult) -> list[Child]:
    """Return the table, the most harmful failure first. Failures without any effect are listed."""
    harmful = [single for single in result.singles if single.effects or single.problem]
    harmless = [single for single in result.singles if not (single.effects or single.problem)]
    hit = (effect.name for single in harmful for effect in single.effects)
    names = list(dict.fromkeys((*(service.name for service in result.services), *hit)))
    head = [
        element("th", element("span", name, title=name), scope="col", class_="service")
        for name in names
    ]
    table = element(
        "table",
        element("thead", element("tr", element("th", "Failure", scope="col"), head)),
        element("tbody", [_row(single, names) for single in harmful]),
        class_="upright" if len(names) >= _UPRIGHT else None,
    )
    return [
        element(
            "p",
            "Downtime per service. “repair” means that the service stays down until the part is "
            "repaired. A number such as +2 counts equivalent parts whose failure has the same "
            "effect.",
            class_="note",
        ),
        element(
            "div",
            table,
            class_="scroll matrix",
            tabindex="0",
            role="region",
            aria_label="All single failures",
        )
        if harmful
        else None,
        _harmless(harmless, "services"),
    ]


def failures_of_vms(result: SurveyResult) -> list[Child]:
    """Return what becomes of the VMs in each failure: they are too many for a column each."""
    groups, basis = by_cluster(result), result.services_from
    grouped = by_harm_to_vms([single for group in groups for single in group.harmless])
    others = by_harm_to_vms(ungrouped(result, groups))
    with_effect = {it.failure for it in by_harm_to_vms(result.singles)}
    harmless = [it for it in result.singles if it.failure not in with_effect]
    count = format_count(sum(single.equal for single in grouped), "host failure")
    heading = element("summary", f"{count} from which all VMs recover")
    folded = element("details", heading, _table_of_vms("Harmless host failures", grouped, basis))
    return [
        _table_of_vms("Failures and affected VMs", others, basis) if others else None,
        folded if grouped else None,
        _harmless(harmless, "VMs"),
    ]


def _table_of_vms(title: str, singles: list[SingleFailure], basis: Basis) -> Markup:
    rows = [_cells_of_vms(single, basis) for single in singles]
    headings = ("Failure", "#VMs still down", "Which VMs, and why", "Recovered automatically")
    return element("div", grid(title, headings, rows), class_="by-failure")


def _cells_of_vms(single: SingleFailure, basis: Basis) -> Cells:
    remarks = "; ".join(remarks_on_parts(single.equal - 1, single.assumed))
    count = element("strong", f"{single.vms_down:,}", class_="down") if single.vms_down else "0"
    others = "; ".join(other_effects(single, basis))
    lost = data_lost_in(single) and element("strong", data_lost_in(single), class_="down lost")
    return (
        [single.failure, element("small", remarks) if remarks else None, lost],
        count if single.vms or not single.problem else NOTHING,
        [format_reasons(single.vms), element("small", others) if others else None],
        format_returned(single.vms) or NOTHING,
    )


def _row(single: SingleFailure, names: list[str]) -> Markup:
    equal = f"+{single.equal - 1:,}" if single.equal > 1 else None
    effects = {effect.name: effect for effect in single.effects}
    cells = [_cell(effects.get(name)) for name in names]
    heading = element(
        "th",
        single.failure,
        element("small", equal) if equal else None,
        element("small", single.problem) if single.problem else None,
        scope="row",
    )
    return element("tr", heading, cells)


def _cell(effect: Loss | None) -> Markup:
    if effect is None:
        return element("td")
    if effect.data_lost:
        return element("td", "data lost", class_="long")
    if effect.lost_writes_s:
        down = "repair" if effect.until_repair else span(effect.lost_s)
        return element("td", f"{down}, writes lost", class_="long")
    if effect.until_repair:
        return element("td", "repair", class_="long")
    return element("td", span(effect.lost_s), class_="some" if effect.lost_s >= _SHORT_S else None)


def _harmless(singles: list[SingleFailure], for_whom: str) -> Markup | None:
    if not singles:
        return None
    items = [
        element("li", f"{each.failure} ×{each.equal}" if each.equal > 1 else each.failure)
        for each in singles
    ]
    count = format_count(sum(each.equal for each in singles), "other failure")
    heading = element("summary", f"{count} with no effect on {for_whom}")
    return element("details", heading, element("ul", items, class_="chips"))
