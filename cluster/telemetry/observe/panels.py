"""Panels of a Grafana dashboard as dataclasses, with their JSON for Grafana's provisioning."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from cluster.telemetry.observe.features import Feature
from cluster.telemetry.observe.links import DETAILS, details_link
from cluster.telemetry.observe.queries import Query

#: Data source that is selected at the top of every dashboard.
DATASOURCE = {"type": "prometheus", "uid": "${datasource}"}

#: Most series in a panel of lines.
MOST_LINES = 20


class Unit(StrEnum):
    """Unit in which Grafana shows values."""

    NUMBER = "short"
    RATIO = "percentunit"
    SECONDS = "s"
    DURATION = "dthms"
    BYTES = "bytes"
    BYTES_PER_SECOND = "binBps"
    BITS_PER_SECOND = "bps"
    HERTZ = "hertz"
    WATTS = "watt"
    PER_SECOND = "ops"
    SPEED = "suffix:×"
    STATE = "none"


class Colour(StrEnum):
    """Colours by meaning."""

    GOOD = "green"
    WARN = "orange"
    BAD = "red"
    BUSY = "blue"
    IDLE = "#808080"
    PLAIN = "text"
    TIME = "purple"


#: Names of states with their colours. Where values stand for states, they are places in it.
Palette = tuple[tuple[str, Colour], ...]


@dataclass(frozen=True, slots=True)
class Threshold:
    """Colour of values from ``above`` on; below the first threshold they are good."""

    above: float
    colour: Colour


FULLNESS = (Threshold(0.75, Colour.WARN), Threshold(0.9, Colour.BAD))
ANY_IS_BAD = (Threshold(1, Colour.BAD),)
WARN_ON_ANY = (Threshold(1, Colour.WARN),)


def steps(thresholds: tuple[Threshold, ...], neutral: Colour = Colour.PLAIN) -> dict[str, Any]:
    """Return thresholds for Grafana. Without any, no value counts as good."""
    lowest = {"value": None, "color": (Colour.GOOD if thresholds else neutral).value}
    others = [{"value": each.above, "color": each.colour.value} for each in thresholds]
    return {"mode": "absolute", "steps": [lowest, *others]}


def mappings(states: Palette) -> list[dict[str, Any]]:
    """Return the value mappings from numbers to ``states``."""
    options = {
        str(number): {"text": state, "color": colour.value, "index": number}
        for number, (state, colour) in enumerate(states)
    }
    return [{"type": "value", "options": options}]


def override(name: str, properties: Mapping[str, Any], matcher: str = "byName") -> dict[str, Any]:
    """Return settings of one series or column."""
    return {
        "matcher": {"id": matcher, "options": name},
        "properties": [{"id": key, "value": value} for key, value in properties.items()],
    }


@dataclass(frozen=True, slots=True)
class Panel:
    """Common part of all panels: title, purpose, queries and unit.

    Width and height are in Grafana's grid of 24 columns.
    """

    title: str
    description: str
    queries: tuple[Query, ...]
    unit: Unit
    width: int = 12
    height: int = 8
    thresholds: tuple[Threshold, ...] = ()
    most: float | None = None
    #: Reason for which it can be empty, in place of "No data".
    absent: str = ""
    #: Optional part of a datacenter without which it is empty, if its row needs none.
    needs: Feature | None = None
    #: Series whose colour has a meaning.
    colours: Palette = ()
    #: Whether the lowest series are kept where there are too many, and not the highest.
    lowest: bool = False

    #: Whether it shows only the current value.
    instant = False
    kind = ""
    #: Most points of a series. Grafana would ask for one a pixel.
    points = 300

    @property
    def follows_selection(self) -> bool:
        """Whether it shows only the selected clusters, or hosts or a VM among them."""
        variables = ("$cluster", "$host", "$vm")
        return any(name in query.expression for query in self.queries for name in variables)

    def document(self, number: int, x: int, y: int) -> dict[str, Any]:
        """Return the panel in the format of a dashboard, at its place in the grid."""
        return {
            "id": number,
            "type": self.kind,
            "title": self.title,
            "description": self.description + self._note_on_limit(),
            "datasource": DATASOURCE,
            "gridPos": {"x": x, "y": y, "w": self.width, "h": self.height},
            "targets": [self._target(place, query) for place, query in enumerate(self.queries)],
            "maxDataPoints": self.points,
            "fieldConfig": {
                "defaults": {
                    "unit": self.unit.value,
                    "min": 0,
                    **({} if self.most is None else {"max": self.most}),
                    **({"noValue": self.absent} if self.absent else {}),
                    **({"decimals": 1} if self.unit is Unit.RATIO and self.instant else {}),
                    "links": self._links(),
                    **self._field_defaults(),
                },
                "overrides": self._overrides(),
            },
            "options": self._options(),
            "transformations": self._transformations(),
        }

    def _target(self, place: int, query: Query) -> dict[str, Any]:
        return {
            "refId": chr(ord("A") + place),
            "datasource": DATASOURCE,
            "expr": self._expression(query),
            "legendFormat": query.legend,
            "instant": self.instant,
            "range": not self.instant,
            "format": "time_series",
        }

    def _limit(self) -> int:
        """Return the most series of a query that grows with the datacenter; 0 for all."""
        return 0

    def _expression(self, query: Query) -> str:
        if query.is_bounded or not self._limit():
            return query.by_legend
        return query.limited(self._limit(), self.lowest)

    def _note_on_limit(self) -> str:
        if not self._limit() or all(query.is_bounded for query in self.queries):
            return ""
        return f" Only the {self._limit()} {'lowest' if self.lowest else 'highest'} are shown."

    def _links(self) -> list[dict[str, str]]:
        linked = [label for label in self.queries[0].labels if label in DETAILS]
        return [details_link(label, f"${{__field.labels.{label}}}") for label in linked]

    def _overrides(self) -> list[dict[str, Any]]:
        coloured = [
            override(name, {"color": {"mode": "fixed", "fixedColor": colour.value}})
            for name, colour in self.colours
        ]
        # Otherwise the reason for an empty panel stands for each missing value as well.
        gaps = [override("number", {"noValue": "-"}, "byType")] if self.absent else []
        return coloured + gaps

    def _field_defaults(self) -> dict[str, Any]:
        return {"color": {"mode": "thresholds"}, "thresholds": steps(self.thresholds)}

    def _options(self) -> dict[str, Any]:
        return {}

    def _transformations(self) -> list[dict[str, Any]]:
        return []


_LAST = {"calcs": ["lastNotNull"], "fields": "", "values": False}


@dataclass(frozen=True, slots=True)
class Stat(Panel):
    """Current value as one number."""

    width: int = 4
    height: int = 3
    instant = True
    kind = "stat"

    def _field_defaults(self) -> dict[str, Any]:
        # The reason for a missing value would have the colour of the lowest threshold: green.
        grey = {"text": self.absent or "No data", "color": Colour.IDLE.value, "index": 0}
        missing = {"type": "special", "options": {"match": "null", "result": grey}}
        return {**Panel._field_defaults(self), "mappings": [missing]}

    def _options(self) -> dict[str, Any]:
        return {
            "reduceOptions": _LAST,
            "orientation": "auto",
            "colorMode": "value",
            "graphMode": "none",
            "justifyMode": "auto",
            "textMode": "value_and_name" if self.colours else "auto",
        }


@dataclass(frozen=True, slots=True)
class Lines(Panel):
    """Series over time; ``stacked`` if their sum has a meaning."""

    stacked: bool = False
    kind = "timeseries"

    def _limit(self) -> int:
        return MOST_LINES // max(2, len(self.queries))

    def _field_defaults(self) -> dict[str, Any]:
        # Without a soft maximum, an axis of zeros ends at 100. With one, Grafana ignores "max".
        soft = {Unit.RATIO: 0.01, Unit.SECONDS: 0.001, Unit.PER_SECOND: 0.1}.get(self.unit, 1)
        return {
            "color": {"mode": "palette-classic"},
            "custom": {
                "drawStyle": "line",
                "lineInterpolation": "linear",
                "lineWidth": 0 if self.stacked else 1,
                "fillOpacity": 70 if self.stacked else 0,
                **({"axisSoftMax": soft} if self.most is None else {}),
                "showPoints": "never",
                "spanNulls": False,
                "stacking": {"mode": "normal" if self.stacked else "none", "group": "A"},
            },
        }

    def _options(self) -> dict[str, Any]:
        return {
            "legend": {
                "showLegend": True,
                "displayMode": "list",  # below a graph, a table has room for only two series
                "placement": "bottom",
                "calcs": ["last"],  # none for a series that has ended
            },
            "tooltip": {"mode": "multi", "sort": "desc"},
        }


@dataclass(frozen=True, slots=True)
class Shares(Lines):
    """Shares that should be 100 %. The axis ends at the lowest one, so that a small dip shows."""

    most: float | None = 1.0

    def _field_defaults(self) -> dict[str, Any]:
        defaults = Lines._field_defaults(self)
        defaults["custom"] |= {"axisSoftMin": 0.99, "lineWidth": 2}
        return defaults


@dataclass(frozen=True, slots=True)
class _Bands(Panel):
    """Row for every series, as many as have room for their names."""

    def _limit(self) -> int:
        return 2 * self.height - 4

    def _options(self) -> dict[str, Any]:
        return {
            "perPage": self._limit(),
            "rowHeight": 0.85,
            "legend": {
                "showLegend": isinstance(self, States),
                "displayMode": "list",
                "placement": "bottom",
                "calcs": [],
            },
            "tooltip": {"mode": "single", "sort": "none"},
        }


@dataclass(frozen=True, slots=True)
class Heat(_Bands):
    """Row of coloured cells for every series, from cold to hot."""

    kind = "status-history"
    points = 100  # Grafana draws nothing with more than half the width of the panel

    def _field_defaults(self) -> dict[str, Any]:
        return {
            "color": {"mode": "continuous-GrYlRd"},
            "custom": {"fillOpacity": 90, "lineWidth": 0},
        }

    def _options(self) -> dict[str, Any]:
        return {**_Bands._options(self), "showValue": "never", "colWidth": 0.95}


@dataclass(frozen=True, slots=True)
class States(_Bands):
    """Coloured band of states for every series; its values are places in ``states``."""

    states: Palette = ()
    kind = "state-timeline"

    def _field_defaults(self) -> dict[str, Any]:
        return {
            # With "thresholds", Grafana merges values by threshold and ignores the mappings.
            "color": {"mode": "fixed", "fixedColor": Colour.IDLE.value},
            "custom": {"fillOpacity": 80, "lineWidth": 0},
            "mappings": mappings(self.states),
        }

    def _options(self) -> dict[str, Any]:
        merged = {"mergeValues": True, "showValue": "auto", "alignValue": "left"}
        return {**_Bands._options(self), **merged}


@dataclass(frozen=True, slots=True)
class Text(Panel):
    """Its ``description`` in Markdown, without any query."""

    queries: tuple[Query, ...] = ()
    unit: Unit = Unit.STATE
    height: int = 4
    kind = "text"

    def _links(self) -> list[dict[str, str]]:
        return []

    def _options(self) -> dict[str, Any]:
        return {"mode": "markdown", "content": self.description}
