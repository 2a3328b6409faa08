"""Tables of Grafana that join the current values of several queries."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from cluster.telemetry.observe.links import DETAILS, details_link
from cluster.telemetry.observe.panels import (
    Colour,
    Palette,
    Panel,
    Threshold,
    Unit,
    mappings,
    override,
    steps,
)
from cluster.telemetry.observe.queries import Query

#: Titles of columns where the name of the label is not one.
_TITLES = {"vm_name": "VM", "alertname": "alert", "core_mhz": "MHz", "cpu_generation": "CPU"}

#: Pixels of a column. In a narrow window, a table then scrolls sideways and cuts no digits off.
_LEAST_WIDTH = 120

#: Title and pixels of the column that counts the members of a group.
_COUNT, _COUNT_WIDTH = "count", 65


@dataclass(frozen=True, slots=True)
class Column(Query):
    """Column of values, with ``legend`` as its title. ``states`` are names for them."""

    unit: Unit = Unit.NUMBER
    thresholds: tuple[Threshold, ...] = ()
    states: Palette = ()
    decimals: int | None = None
    bar: bool = False  # up to 100 % for shares, and otherwise up to the highest value

    def properties(self) -> dict[str, Any]:
        """Return its settings for Grafana."""
        found: dict[str, Any] = {"unit": self.unit.value, "noValue": "-"}
        if self.decimals is not None:
            found["decimals"] = self.decimals
        if self.states:
            found |= {"mappings": mappings(self.states), "custom.align": "left"}
        if self.thresholds:
            found["thresholds"] = steps(self.thresholds)
        if self.bar:
            gauge = {"type": "gauge", "mode": "basic"}
            found |= {
                "thresholds": steps(self.thresholds, Colour.BUSY),
                "custom.cellOptions": gauge,
            }
            if self.unit is Unit.RATIO:
                found |= {"max": 1, "decimals": found.get("decimals", 1)}
        elif self.states or self.thresholds:
            found["custom.cellOptions"] = {"type": "color-text"}
        return found


@dataclass(frozen=True, slots=True)
class Table(Panel):
    """Row for each combination of the ``labels``, and a column for each of them and each query.

    Rows are sorted by their first label, after the columns in ``order``, of which those with a
    minus descend. ``hidden`` labels only serve ``links``, which are those of labels' columns.
    """

    queries: tuple[Column, ...]
    unit: Unit = Unit.NUMBER
    labels: tuple[str, ...] = ()
    hidden: tuple[str, ...] = ()
    order: tuple[str, ...] = ()
    links: Mapping[str, dict[str, str]] = field(default_factory=dict)
    widths: Mapping[str, int] = field(default_factory=dict)  # pixels
    wrapped: tuple[str, ...] = ()  # labels whose long values take several lines
    titles: Mapping[str, str] = field(default_factory=dict)  # of labels, where the name misleads
    instant = True
    kind = "table"

    def _target(self, place: int, query: Query) -> dict[str, Any]:
        return {**Panel._target(self, place, query), "legendFormat": "", "format": "table"}

    def _expression(self, query: Query) -> str:
        return f"max by ({', '.join((*self.labels, *self.hidden))}) ({query.expression})"

    def _title(self, name: str) -> str:
        return self.titles.get(name) or _TITLES.get(name, name)

    def _links(self) -> list[dict[str, str]]:
        return []

    def _overrides(self) -> list[dict[str, Any]]:
        # The reason for an empty table would also fill its empty cells.
        text = {"unit": "string", "noValue": " "}
        columns: dict[str, dict[str, Any]] = {}
        for label in self.labels:
            own = details_link(label, "${__value.raw}") if label in DETAILS else None
            link = self.links.get(label, own)
            columns[label] = {**text, "custom.filterable": True, "links": [link] if link else []}
        # Grafana 12.2 has renamed both settings.
        wraps = {"custom.cellOptions": {"type": "auto", "wrapText": True}, "custom.wrapText": True}
        for label in self.wrapped:
            columns[label] |= wraps
        unseen = {**text, "custom.hidden": True, "custom.hideFrom.viz": True}
        columns |= dict.fromkeys(self.hidden, unseen)
        columns |= {column.legend: column.properties() for column in self.queries}
        for name, width in self.widths.items():
            columns[name] |= {"custom.width": width, "custom.minWidth": width}
        return [override(self._title(name), each) for name, each in columns.items()]

    def _field_defaults(self) -> dict[str, Any]:
        return {
            **Panel._field_defaults(self),
            "custom": {"align": "auto", "cellOptions": {"type": "auto"}, "minWidth": _LEAST_WIDTH},
        }

    def _options(self) -> dict[str, Any]:
        return {"showHeader": True, "cellHeight": "sm"}

    def _transformations(self) -> list[dict[str, Any]]:
        # A value has the letter of its query in its name, unless it is the only one.
        values = {"Value": self.queries[0].legend}
        values |= {f"Value #{chr(ord('A') + n)}": it.legend for n, it in enumerate(self.queries)}
        names = (*self.labels, *values, *self.hidden)
        organized = {
            "excludeByName": {"Time": True},
            "indexByName": {name: place for place, name in enumerate(names)},
            "renameByName": {it: self._title(it) for it in names if self._title(it) != it} | values,
        }
        # Each step sorts by one column, and keeps the order of equal rows.
        keys = (self._title(self.labels[0]), *reversed(self.order))
        sorts = [{"field": key.removeprefix("-"), "desc": key.startswith("-")} for key in keys]
        return [
            {"id": "merge", "options": {}},
            {"id": "organize", "options": organized},
            *self._groupings(),
            *({"id": "sortBy", "options": {"sort": [each]}} for each in sorts),
        ]

    def _groupings(self) -> list[dict[str, Any]]:
        return []


@dataclass(frozen=True, slots=True)
class GroupedTable(Table):
    """Table with one row for each value of its first label. PromQL cannot join texts; Grafana can.

    A row lists all values of the labels in ``listed``, and counts those of the first one. It has
    the highest value of each query, and the first of each other label.
    """

    listed: tuple[str, ...] = ()

    def _overrides(self) -> list[dict[str, Any]]:
        narrow = {"custom.width": _COUNT_WIDTH, "custom.minWidth": _COUNT_WIDTH}
        return [*Table._overrides(self), override(_COUNT, narrow)]

    def _groupings(self) -> list[dict[str, Any]]:
        key, *others = map(self._title, self.labels)
        listed = [self._title(label) for label in self.listed]
        reducers = {title: ["uniqueValues" if title in listed else "first"] for title in others}
        reducers[listed[0]].insert(0, "distinctCount")
        reducers |= {column.legend: ["max"] for column in self.queries}
        reducers |= {label: ["first"] for label in self.hidden}
        fields = {
            key: {"operation": "groupby", "aggregations": []},
            **{it: {"operation": "aggregate", "aggregations": own} for it, own in reducers.items()},
        }
        # Grafana appends the name of the reducer to that of a column.
        titles = {f"{title} ({own[-1]})": title for title, own in reducers.items()}
        titles[f"{listed[0]} (distinctCount)"] = _COUNT
        as_text = [
            {"targetField": it, "destinationType": "string", "joinWith": ", "} for it in listed
        ]
        return [
            {"id": "sortBy", "options": {"sort": [{"field": listed[0], "desc": False}]}},
            {"id": "groupBy", "options": {"fields": fields}},
            {"id": "organize", "options": {"renameByName": titles}},
            {"id": "convertFieldType", "options": {"conversions": as_text}},
        ]


#: Most rows of a ranking.
_RANKED = 20
_VALUES = {Unit.NUMBER: "count", Unit.RATIO: "share", Unit.SECONDS: "time", Unit.BYTES: "data"}


@dataclass(frozen=True, slots=True)
class Bars(Panel):
    """Bar for the current value of every series of its one query, the longest first.

    It is a table, since Grafana's panel of bars leaves out the name of a single one.
    """

    instant = True

    def document(self, number: int, x: int, y: int) -> dict[str, Any]:
        (query,), title = self.queries, _VALUES.get(self.unit, "rate")
        highest = f"topk({_RANKED}, {query.by_legend})"
        note = "" if query.is_bounded else f" Only the {_RANKED} highest are shown."
        table = Table(
            self.title,
            self.description + note,
            (Column(highest, title, self.unit, self.thresholds, bar=True),),
            width=self.width,
            height=self.height,
            absent=self.absent,
            labels=tuple(query.labels),
            order=(f"-{title}",),
        )
        return table.document(number, x, y)
