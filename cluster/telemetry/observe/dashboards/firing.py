"""Firing alerts as panels show them. They include the VRM's alarms, since each has an alert."""

from __future__ import annotations

from collections import defaultdict

from cluster.telemetry.observe import manual
from cluster.telemetry.observe.alerts.causes import (
    GENERIC_ALERT,
    RECENT_TRIGGER,
    SYMPTOM_ALARMS,
    SYMPTOMS,
    Role,
)
from cluster.telemetry.observe.links import data_link
from cluster.telemetry.observe.panels import Colour, Palette
from cluster.telemetry.observe.queries import HERE, IN_CLUSTERS_OR_NONE, numbered, relabelled
from cluster.telemetry.observe.row_links import TO_CAUSE, WAY, led_to, without_selection
from cluster.telemetry.observe.tables import Column, GroupedTable

SEVERITIES: Palette = (("info", Colour.BUSY), ("warning", Colour.WARN), ("critical", Colour.BAD))

#: Labels that can name the subject of an alert. Of those that it has, the last one counts.
_SUBJECTS = (
    *("datacenter", "process", "experiment", "cluster", "pair", "node", "site", "group"),
    *("service", "guest_cluster", "array", "datastore", "host", "uplink", "storage_path"),
    *("probe", "vm", "vm_name", "port", "object"),
)
_ONE_HOST = "[^.]+(?:[.][^.]+)*"

#: Role, label and pattern. Of those that match, the last one counts.
_ROLES = (
    (Role.CAUSE, "alertname", "Fusion.*"),
    (Role.SYMPTOM, "name", "|".join((*SYMPTOMS, SYMPTOM_ALARMS))),
    (Role.NOTICE, "severity", "info"),
)

_LEVELS = [name for name, _ in SEVERITIES]
_SELECTED = f'{IN_CLUSTERS_OR_NONE}, alertstate="firing"'
_FIRING = numbered("ALERTS", _SELECTED, "severity", _LEVELS)

#: Time for which an alert stays in the table after its end, to explain a dip in the graph above.
_RECENT = "5m"


def firing(alerts: str = _FIRING) -> str:
    """Return ``alerts`` with the labels ``name`` and ``about``. Values index ``SEVERITIES``."""
    found = relabelled(alerts, "name", "${1}", "alertname", "(.*)")
    found = f'label_join({found}, "of_alarm", " ", "alertname", "alarm")'
    found = relabelled(found, "name", "${1}", "of_alarm", f"{GENERIC_ALERT} (.+)")
    for label, between, second in (("uplink", ".", "nic"), ("storage_path", " to ", "array")):
        found = f'label_join({found}, "both", "{between}", "host", "{second}")'
        found = relabelled(found, label, "${1}", "both", f"(.+{between.replace('.', '[.]')}.+)")
    for label in _SUBJECTS:
        found = relabelled(found, "about", "${1}", label, "(.+)")
    return found


def _with_label(series: str, label: str, source: str, key: str) -> str:
    """Return all ``series``, with the ``label`` of the ``source`` that has the same ``key``."""
    one_each = f"0 * topk by ({key}) (1, {source})"
    return f"(({series}) + on ({key}) group_left ({label}) {one_each} or on ({key}) ({series}))"


def _with_triggers(alerts: str, triggers: str) -> str:
    """Return ``alerts`` with the trigger of the outage of their service or VM."""
    found = relabelled(alerts, "account", "service ${1}", "service", "(.+)")
    found = relabelled(found, "account", "vm ${1}", "vm_name", "(.+)")
    by_account = f'label_join({triggers}, "account", " ", "kind", "name")'
    return _with_label(found, "trigger", by_account, "account")


def _firing_and_ended() -> str:
    """Return the alerts that fire, and those of other names that have ended recently."""
    triggers = f"{RECENT_TRIGGER}{{{HERE}}}"
    # A host that is cut off still reports its frozen copy of a VM that runs elsewhere.
    places = f'fusion_vm_state{{{HERE}, state="running"}} or on (vm_name) fusion_vm_state{{{HERE}}}'
    hosts = relabelled(places, "vm_host", "${1}", "host", "(.+)")
    now = _with_label(_with_triggers(f"1 + ({_FIRING})", triggers), "vm_host", hosts, "vm_name")
    recent = f'0 * max_over_time(ALERTS{{{_SELECTED}, severity!="info"}}[{_RECENT}])'
    before = _with_triggers(
        relabelled(recent, "ended", "ended"), f"last_over_time({triggers}[{_RECENT}])"
    )
    found = firing(f"({now} or on (alertname, alarm) {before})")
    found = f'label_join({found}, "both", " on ", "about", "vm_host")'
    found = relabelled(found, "about", "${1}", "both", "(.+ on .+)")
    # An empty text would leave a lone comma in the list of triggers.
    found = f'label_join({found}, "both", "|", "account", "trigger")'
    return relabelled(found, "trigger", "-", "both", ".+[|]")


def _with_roles(found: str) -> str:
    """Return ``found`` with its role and its ``place``. A user's own alerts count as symptoms."""
    found = relabelled(found, "shows", Role.SYMPTOM)
    for role, label, pattern in _ROLES:
        found = relabelled(found, "shows", role, label, pattern)
    # Rows are sorted by this text: firing alerts, ended ones, notices; in each, causes come first.
    found = f'label_join({found}, "place", " ", "ended", "shows")'
    found = relabelled(found, "place", "alert${1}", "place", "( .*)")
    return relabelled(found, "place", Role.NOTICE, "shows", Role.NOTICE)


def _with_ways(found: str) -> str:
    found = without_selection(found, "availability")
    by_dashboard = defaultdict(list)
    for name, section in manual.SECTIONS.items():
        by_dashboard[section.shown_on].append(name)
        found = relabelled(found, "section", str(manual.panel_of(name)), "alertname", name)
    for dashboard, names in by_dashboard.items():
        found = led_to(found, dashboard, "alertname", "|".join(names))
    found = led_to(found, "storage", "alarm", "(array|datastore|volume)[.].*")
    found = led_to(found, "host", "alarm", "host[.].*")
    found = led_to(found, "vm", "alarm", "(vm|program)[.].*")
    # The process of a single host has its name; that of several has two dots between names.
    found = f'label_join({found}, "silent", " ", "alertname", "role", "process")'
    found = led_to(found, "storage", "silent", "FusionProcessDown array .*")
    found = relabelled(found, "host", "${1}", "silent", f"FusionProcessDown agent ({_ONE_HOST})")
    found = led_to(found, "host", "silent", f"FusionProcessDown agent {_ONE_HOST}")
    for label in ("host", "vm_name"):
        found = relabelled(found, "selected", "${1}", label, "(.+)")
    return found


ALERTS_NOW = GroupedTable(
    "Alerts",
    "Firing alerts and active VRM alarms, with causes listed before symptoms, followed by alerts "
    "that resolved in the last five minutes. Click an alert for its section of the manual, or its "
    "subjects for the first one's dashboard.",
    (
        Column(
            _with_ways(_with_roles(_firing_and_ended())),
            "severity",
            states=(("ended", Colour.IDLE), *SEVERITIES),
        ),
    ),
    width=24,
    height=7,
    absent="No alerts in the last five minutes",
    labels=("name", "shows", "about", "trigger"),
    listed=("about", "trigger"),
    hidden=(*WAY, "section", "place"),
    order=("place", "-severity"),
    links={
        "name": data_link("Show the manual", "alerts", "viewPanel=${__data.fields.section}"),
        "about": TO_CAUSE,
    },
    widths={"name": 240, "shows": 90, "severity": 90},
    titles={"name": "alert", "shows": "role", "trigger": "outage trigger"},
)
