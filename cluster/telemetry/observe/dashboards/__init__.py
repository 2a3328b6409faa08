"""Dashboards, each in its own file.

The JSON of Grafana is long and hard to review, so each dashboard is written as Python, from the
panels in ``cluster.telemetry.observe.panels``. A module here only chooses queries and their
arrangement for one topic. ``datacenter`` is the overview, and a good one to read first.
"""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import Dashboard
from cluster.telemetry.observe.dashboards.alerts import ALERTS
from cluster.telemetry.observe.dashboards.availability import AVAILABILITY
from cluster.telemetry.observe.dashboards.balancing import BALANCING
from cluster.telemetry.observe.dashboards.datacenter import DATACENTER
from cluster.telemetry.observe.dashboards.host import HOST
from cluster.telemetry.observe.dashboards.migrations import MIGRATIONS
from cluster.telemetry.observe.dashboards.network import NETWORK
from cluster.telemetry.observe.dashboards.storage import STORAGE
from cluster.telemetry.observe.dashboards.vm import VM

#: The first one is Grafana's start page.
ALL: tuple[Dashboard, ...] = (
    DATACENTER,
    HOST,
    VM,
    MIGRATIONS,
    BALANCING,
    AVAILABILITY,
    STORAGE,
    NETWORK,
    ALERTS,
)
