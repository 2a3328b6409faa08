"""Addresses of dashboards within Grafana."""

from __future__ import annotations

#: Dashboards about one thing, by the label that names it. Each has a variable of its own name.
DETAILS = {"vm_name": "vm", "host": "host"}

#: Part of the address that keeps data source and datacenter.
SELECTION = "${datasource:queryparam}&${datacenter:queryparam}"


def uid(dashboard: str) -> str:
    """Return the identifier of a dashboard, which is a released interface."""
    return f"fusion-{dashboard}"


def path(dashboard: str, *parameters: str) -> str:
    """Return the address of a dashboard, without that of Grafana."""
    return f"/d/{uid(dashboard)}?{'&'.join(parameters)}"


def data_link(title: str, dashboard: str, parameter: str) -> dict[str, str]:
    """Return a link from a value to a dashboard, which keeps selection and time."""
    return {"title": title, "url": path(dashboard, parameter, SELECTION, "${__url_time_range}")}


def details_link(label: str, value: str) -> dict[str, str]:
    """Return the link to the dashboard of the host or VM ``value``."""
    name = DETAILS[label]
    return data_link(f"Show {value}", name, f"var-{name}={value}")


#: Link of a column that has names of hosts under another label than ``host``.
TO_HOST = details_link("host", "${__value.raw}")
