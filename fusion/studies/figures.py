"""Measures of studies in words: their titles, units, and meanings."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple


class Figure(NamedTuple):
    """A measure; ``short`` is its title in narrow tables."""

    title: str
    short: str
    meaning: str
    shown: Callable[[float], str]


def format_share(value: float) -> str:
    """Return a share in per cent."""
    if 0 < value < 1e-5:
        return "< 0.001 %"
    return f"{100 * value:.3g} %" if value < 0.9995 else f"{100 * value:.4g} %"


def _tiny(value: float) -> str:
    return f"{value:.3g}"


def _kwh(value: float) -> str:
    return f"{value:,.{0 if value >= 1000 else 1 if value >= 100 else 2}f} kWh"


def _count(value: float) -> str:
    return f"{value:,.0f}"


def _mean(value: float) -> str:
    return f"{value:,.1f}"


def _time(value_s: float) -> str:
    return f"{1000 * value_s:,.0f} ms"


def _kg(value: float) -> str:
    return f"{value:,.{1 if value < 1000 else 0}f} kg"


def _price(value: float) -> str:
    return f"{value:,.2f}"


#: In the order of tables; the keys are those of JSON documents and CSV files.
FIGURES: dict[str, Figure] = {
    "energy_kwh": Figure("Energy", "ENERGY", "host energy use, multiplied by the PUE", _kwh),
    "hosts_on": Figure("Hosts on", "HOSTS ON", "average number of hosts powered on", _mean),
    "cpu_utilisation": Figure(
        "CPU utilisation", "CPU", "CPU utilisation of powered-on hosts", format_share
    ),
    "migrations": Figure("Migrations", "MIGRATIONS", "live migrations started", _count),
    "ready_share": Figure(
        "CPU ready", "CPU READY", "share of the VMs' CPU demand that was not met", format_share
    ),
    "slatah": Figure(
        "Full hosts", "SLATAH", "share of time that a host's CPU is saturated", format_share
    ),
    "pdm": Figure(
        "Lost to migration",
        "PDM",
        "share of the VMs' CPU demand lost to migrations",
        format_share,
    ),
    "slav": Figure("SLA violation", "SLAV", "full hosts × lost to migration", _tiny),
    "esv": Figure("Energy × SLA violation", "ESV", "lower is better for both", _tiny),
    "response_p50_s": Figure(
        "Median response time",
        "LATENCY P50",
        "including time spent waiting for a core",
        _time,
    ),
    "response_p95_s": Figure(
        "Response time, p95",
        "LATENCY P95",
        "including time spent waiting for a core",
        _time,
    ),
    "response_p99_s": Figure(
        "Response time, p99",
        "LATENCY P99",
        "including time spent waiting for a core",
        _time,
    ),
    "response_on_full_hosts": Figure(
        "Operations on full hosts",
        "ON FULL HOSTS",
        "share of operations on saturated hosts, where the response time shown is a minimum",
        format_share,
    ),
    "income": Figure("Income", "INCOME", "what customers pay, less credits", _price),
    "energy_price": Figure(
        "Energy cost", "ENERGY COSTS", "including facility overhead (PUE)", _price
    ),
    "co2_kg": Figure("CO2 emissions", "CO2", "including facility overhead (PUE)", _kg),
}

#: Energy and its costs, which are shown together.
ENERGY = ("energy_kwh", "energy_price", "co2_kg")

#: Measures in the currency of the study.
PRICES = ("energy_price", "income")

#: Measures in tables of several variants, the most telling first.
TOLD = (
    *ENERGY,
    *("response_p95_s", "response_on_full_hosts", "income"),
    *("hosts_on", "cpu_utilisation", "ready_share", "migrations"),
)

#: Measures of published consolidation studies, for comparison with these.
PUBLISHED = ("slatah", "pdm", "slav", "esv")


def format_margin(name: str, margin: float) -> str:
    """Return the ``margin`` of a measure without its unit: ``±0.3``; empty if there is none."""
    shown = FIGURES[name].shown(margin).removeprefix("< ").partition(" ")[0]
    return f"±{shown}" if margin else ""
