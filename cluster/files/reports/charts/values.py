"""Values without the unit that the name of their figure states."""

from __future__ import annotations

from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.statistics import Distribution


def is_counted(key: FigureKey) -> bool:
    """Return whether the values of ``key`` are integers."""
    return key.unit not in {"s", "share"}


def short_value(key: FigureKey, value: float) -> str:
    """Return ``value`` for display below the name of its figure: ``12.3s``, ``98 %``, ``5``."""
    return f"{value:,.4g}" if is_counted(key) else key.shown(value)


def short_difference(key: FigureKey, value: float) -> str:
    """Return a difference in the same form: ``+230ms``, ``−1.4 points``."""
    return f"{value:+,.4g}".replace("-", "−") if is_counted(key) else key.shown_difference(value)


def value_range(key: FigureKey, found: Distribution) -> str:
    """Return the range of ``found``: ``11.1s to 13s``, ``always 5``."""
    least, most = min(found.values), max(found.values)
    if least == most:
        return "always"
    return f"{short_value(key, least)} to {short_value(key, most)}"
