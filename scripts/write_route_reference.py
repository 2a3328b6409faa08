"""Write docs/reference/rest-routes.md from the routes of the REST interface."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from cluster.frontends.rest.app import ROUTES
from cluster.frontends.rest.routes import lacking
from cluster.frontends.rest.routing import SITE, Route

PAGE = Path(__file__).parent.parent / "docs" / "reference/rest-routes.md"

_HEAD = """\
<!-- Written by scripts/write_route_reference.py from the routes. Do not edit. -->

# REST routes

These are all endpoints of the [REST API](../guides/rest.md), each with the
[permission](../guides/rest.md#users-and-roles) it requires. That page also explains how requests
behave in the emulator. Paths that don't start with `/service` are relative to the
`/service/sites/{site}` that `GET /service/sites` returns.
"""

#: Sections with the files of ``cluster.frontends.rest.routes`` that they list.
_SECTIONS = {
    "Sessions and sites": ("sessions", "sites"),
    "Clusters": ("clusters", "cluster_rules", "resource_groups"),
    "Hosts": ("hosts",),
    "VMs": ("vm_lists", "vms", "vm_actions", "clones", "imports"),
    "Devices of VMs": ("nics", "vm_volumes", "gpus", "media"),
    "Snapshots": ("snapshots", "volume_snapshots"),
    "Folders and customizations": ("folders", "customizations"),
    "Volumes and images": ("volumes", "volume_images"),
    "Datastores and arrays": ("datastores", "storage_devices"),
    "Networks": ("switches", "port_groups", "subnets"),
    "Metrics, alarms and tasks": ("metrics", "alarms", "tasks"),
    "Users and roles": ("users",),
}
_SECTION_OF_FILE = {file: title for title, files in _SECTIONS.items() for file in files}

#: Words of the names of handlers that are written otherwise.
_WORDS = {
    **{"vm": "VM", "vms": "VMs", "gpu": "GPU", "gpus": "GPUs", "nic": "NIC", "nics": "NICs"},
    **{"vlans": "VLANs", "os": "OS"},
}


def reference() -> str:
    """Return the text of the page."""
    sections: dict[str, list[Route]] = {title: [] for title in _SECTIONS}
    for route in (each for routes in ROUTES if routes is not lacking.routes for each in routes.all):
        sections[_SECTION_OF_FILE[route.handler.__module__.rpartition(".")[2]]].append(route)
    lines = [_HEAD]
    for title, routes in sections.items():
        lines += [f"## {title}\n", "| request | operation | permission |", "|---|---|---|"]
        lines += [*dict.fromkeys(_row(route) for route in routes), ""]
    return "\n".join([*lines, *_lacking(), ""])


def _row(route: Route) -> str:
    words = [_WORDS.get(word, word) for word in route.handler.__name__.split("_")]
    operation = "always refused" if words[0] == "refuse" else " ".join(words)
    right = f"`{route.right}`" if route.right else "no login"
    return f"| {_request(route.method, route.path)} | {operation} | {right} |"


def _lacking() -> Iterator[str]:
    yield "## Not supported\n\nThese requests of FusionCompute get the status 501.\n"
    yield "| request | the emulator does not have |\n|---|---|"
    for method, path, reason in lacking.LACKING:
        yield f"| {_request(method, path)} | {reason} |"


def _request(method: str, path: str) -> str:
    return f"`{method} {path.removeprefix(f'{SITE}/').strip()}`"


if __name__ == "__main__":
    PAGE.write_text(reference(), encoding="utf-8")
