"""Parses conditions: ``rto_s < 30s``, ``availability of web-* ≥ 99.5 %``."""

from __future__ import annotations

import re
from typing import Annotated

from cluster.files.datacenter.schema.mistakes import did_you_mean, shown
from cluster.files.datacenter.schema.readers import Matching
from fusion.base.not_modelled import not_modelled
from fusion.base.valid_names import composed
from fusion.chaos.experiment.figures import ERROR_BUDGET_USED, FIGURES, Figure
from fusion.chaos.experiment.spec import Comparison, Condition
from fusion.errors import InvalidInput
from fusion.units import decimal_comma, parse_duration, parse_percent, parse_share

_COMPARISONS = {
    **{comparison.value: comparison for comparison in Comparison},
    "≥": Comparison.AT_LEAST,
    "=>": Comparison.AT_LEAST,
    "≤": Comparison.AT_MOST,
    "=<": Comparison.AT_MOST,
    "=": Comparison.EQUAL,
}
_CONDITION = re.compile(
    r"\s*(?P<figure>\w+)(?:\s+of\s+(?P<pattern>[^\s<>=≤≥]+))?"
    r"\s*(?P<comparison>[<>=≤≥]{1,2})\s*(?P<bound>[^\s<>=≤≥].*?)\s*"
)
_COUNT = re.compile(r"([0-9]{1,15}(?:\.[0-9]{0,15})?)\s*([A-Za-z]*)")

WrittenCondition = Annotated[
    str,
    Matching(
        rf"\s*(?:{'|'.join(FIGURES)})(?:\s+of\s+[^\s<>=≤≥]+)?\s*[<>=≤≥]{{1,2}}\s*[^\s<>=≤≥].*\s*",
        "Must be a known measurement, a comparison and a limit, such as vms_running_share >= 95%.",
    ),
]

#: Usual names of figures, which look like those of others.
_USUAL = {
    **dict.fromkeys(("downtime", "outage"), "downtime_s"),
    "gap": "longest_gap_s",
    **dict.fromkeys(("uptime", "sla"), "availability"),
    **dict.fromkeys(("rto", "recovery_time"), "rto_s"),
    "rpo": "rpo_s",
    **dict.fromkeys(("data_loss", "lost_data", "lost_writes"), "lost_durable_entries"),
    "service_downtime": "service_lost_s",
    "service_outage": "service_longest_outage_s",
    **dict.fromkeys(("error_budget", "budget"), "service_error_budget_used"),
    **dict.fromkeys(("vms_lost", "lost_vms"), "given_up"),
    "service_uptime": "service_availability",
}

#: Without ``when``, a hypothesis is not checked during the faults.
_ALWAYS = "use hypotheses: [{{that: {}, when: continuous}}]".format

_EXPLAINED = "see 'fusion docs experiment-file#measurements' for all measurements"

#: Advice on other names, by a part of them. A figure that is spelt alike would mean something else.
_TOPICS = {
    "vms_down(?!time)": _ALWAYS("vms_running_share >= 100%")
    + ", or when: end to check only at the end",
    "vms?_(downtime|outage|recovery)": "use downtime_s for a VM's total downtime, or rto_s for "
    "the time until HA has restarted VMs",
    "restart": "did you mean failovers (how many) or rto_s (how long)?",
    "(error|success).?(rate|ratio)": "expect availability >= 99% for requests to VMs, or "
    "service_availability >= 99% for a service's uptime",
    "p50|p9[09]|p95.latency|^latency(_m?s)?$|response": "only p95 is available; "
    + _ALWAYS("latency_p95_s of VMS <= LIMIT")
    + ", with a VM name or pattern; without 'of', it covers all clients",
    "data.*los[st]|los[est].*data": "expect lost_durable_entries == 0; it checks each VM's own "
    "disks, because replication between VMs is not modelled",
    "quor": "there is no measurement for quorum; count its hosts instead: "
    + _ALWAYS("hosts_normal >= 2"),
    "split.?brain|twice|(duplicate|double).*vm|vm.*(duplicate|double)": "violations == 0 checks "
    "that no VM runs twice",
    r"^\w+ of \S+ +[^\s<>=≤≥!][^!]*[<>=≤≥]": "'of' must be followed by one name or "
    "pattern without spaces, such as db-*",
    "ceph|osd|vsan|pool": "there is no measurement for pools; their effect shows up in downtime_s",
}

#: Figures of VMs, with their counterparts for a service.
FOR_SERVICES = {
    "longest_gap_s": "service_lost_s",
    "rto_s": "service_longest_outage_s",
    "availability": "service_availability",
    "answered_share": "service_up_share",
    "vms_running_share": "service_up_share",
}


def parse_condition(value: object) -> Condition:
    """Return the condition in ``value``. Raises ``InvalidInput``."""
    parts = _CONDITION.fullmatch(composed(value)) if isinstance(value, str) else None
    if parts is None or parts["comparison"] not in _COMPARISONS:
        form = (
            "expected a measurement, one of >= > <= < =, and a limit, such as vms_running_share "
            ">= 95% in hypotheses or rto_s <= 30s in expectations"
        )
        advice = _advice(value) if isinstance(value, str) else ""
        raise InvalidInput(f"{shown(value)} is not a condition; {form}; {advice or _EXPLAINED}")
    figure = FIGURES.get(parts["figure"])
    if figure is None:
        meant = _USUAL.get(parts["figure"].lower().removesuffix("_s"))
        hint = f"did you mean {meant}?" if meant else _advice(parts["figure"])
        if meant in FOR_SERVICES:
            hint = f"use {FOR_SERVICES[meant]} for a service, or {meant} for VMs"
        if meant == "longest_gap_s":
            hint += ", whose limit must exceed the time between two requests"
        if not hint:
            hint = did_you_mean(parts["figure"], list(FIGURES), "available", after_list=_EXPLAINED)
        raise InvalidInput(f"{parts['figure']} is not a known measurement; {hint}")
    comparison = _COMPARISONS[parts["comparison"]]
    return Condition(
        figure.name, comparison, _bound(parts["bound"], figure), parts["pattern"] or ""
    )


def _advice(written: str) -> str:
    on_topics = (it for topic, it in _TOPICS.items() if re.search(topic, written[:100].lower()))
    figure = written.strip().partition(" of ")[0]  # a VM may well be called backup
    return not_modelled(figure) or next(on_topics, "")


def _bound(written: str, figure: Figure) -> float:
    """Return a bound in the unit of its figure; the unit may be omitted."""
    try:
        match figure.unit:
            case "s":
                return parse_duration(written)
            case "share" if figure.name == ERROR_BUDGET_USED and parse_percent(written) > 100:
                return round(parse_percent(written) / 100, 15)
            case "share":
                return round(_share(written), 15)  # 99.9 / 100 is a little more than 0.999
            case unit:
                return _count(written, unit)
    except InvalidInput:
        example = {"s": "30s", "share": "95%"}.get(figure.unit, "3")
        raise InvalidInput(
            decimal_comma(written)
            or f"{written!r} is not a valid limit for {figure.name}; for example, {example}"
        ) from None


def _share(written: str) -> float:
    """Return a share of 1; a number above 1 without a unit is in percent."""
    try:
        return parse_share(written)
    except InvalidInput:
        percent = parse_percent(written)
        if not 1 < percent <= 100:
            raise
        return parse_share(f"{written}%")


def _count(written: str, unit: str) -> float:
    """Return a number, with an optional noun: ``3 hosts``, ``1 VM``."""
    found = _COUNT.fullmatch(written)
    noun = unit.lower()
    if found is None or found[2].lower() not in ("", noun, noun.removesuffix("s")):
        raise InvalidInput(written)
    return float(found[1])
