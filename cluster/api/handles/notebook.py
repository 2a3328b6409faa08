"""The map of a datacenter as HTML, which notebooks show in place of its ``repr``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from html import escape

from cluster.api.operations.rows import Row
from fusion.units import format_duration

#: Notebooks store their output, so a large datacenter is cut off.
_MOST_HOSTS, _MOST_VMS = 200, 40

_GOOD, _BUSY, _BAD, _OFF = "#2e9e5b", "#d9930d", "#d64545", "#8a8f98"
_COLOURS = {
    **dict.fromkeys(("running", "normal"), _GOOD),
    **dict.fromkeys(("faulty", "isolated", "unknown"), _BAD),
    **dict.fromkeys(("stopped", "powered-off", "hibernated", "paused"), _OFF),
}


def map_html(name: str, now_s: float, hosts: Sequence[Row], vms: Sequence[Row]) -> str:
    """Return the hosts of each cluster with their VMs. Text has the notebook's colour."""
    on_host, clusters = defaultdict[str | None, list[Row]](list), defaultdict[str, list[str]](list)
    for vm in vms:
        on_host[vm["host"]].append(vm)
    for host in hosts[:_MOST_HOSTS]:
        state = "" if host["state"] == "normal" else f" · {host['state']}"
        clusters[host["cluster"]].append(
            _box(host["name"] + state, host["state"], on_host[host["name"]])
        )
    running = sum(vm["state"] == "running" for vm in vms)
    summary = f"at {format_duration(round(now_s))}: {running} of {len(vms)} VMs running"
    parts = [f"<div><b>{escape(name)}</b> {summary}</div>"]
    for cluster, boxes in clusters.items():
        parts += [f'<div style="margin-top:6px">{escape(cluster)}</div>', _row(boxes)]
    if len(hosts) > _MOST_HOSTS:
        parts.append(f"<div>and {len(hosts) - _MOST_HOSTS} more hosts</div>")
    if on_host[None]:
        parts.append(_row([_box("on no host", "stopped", on_host[None])]))
    return f'<div style="font:13px system-ui,sans-serif">{"".join(parts)}</div>'


def _row(boxes: Sequence[str]) -> str:
    return f'<div style="display:flex;flex-wrap:wrap;gap:6px;margin-top:4px">{"".join(boxes)}</div>'


def _box(title: str, state: str, vms: Sequence[Row]) -> str:
    more = f" and {len(vms) - _MOST_VMS} more" if len(vms) > _MOST_VMS else ""
    style = f"width:200px;padding:6px;border:2px solid {_colour(state)};border-radius:6px"
    chips = "".join(map(_chip, vms[:_MOST_VMS]))
    return f'<div style="{style}"><div><b>{escape(title)}</b></div>{chips}{more}</div>'


def _chip(vm: Row) -> str:
    state = vm["state"]
    text = vm["name"] if state == "running" else f"{vm['name']} · {state}"
    style = (
        "display:inline-block;margin:3px 3px 0 0;padding:0 5px;border-radius:4px;"
        f"background:{_colour(state)}40"
    )
    return f'<span style="{style}">{escape(text)}</span>'


def _colour(state: str) -> str:
    return _COLOURS.get(state, _BUSY)
