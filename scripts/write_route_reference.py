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
[permission](../guides/rest.md#users-and-roles) it requires. Paths that don't start with `/service`
are relative to the `/service/sites/{site}` that `GET /service/sites` returns.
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

#: How the routes of a section behave in the emulator, where that isn't obvious.
_NOTES = {
    "Clusters": """\
- `PUT` on a cluster changes its description, DRS, power management and affinity rules
  (`isEnableDrs`, `drsSetting`).
- `resourcegroups` become cluster rules for the VMs that name them as `resourceGroup`.
""",
    "Hosts": """\
- `POST hosts` adds a host with the same hardware as another in its cluster. `ip` and the BMC
  settings have no effect, and `PUT` changes only the description.
- `DELETE` requires maintenance mode, even with `isForce`.
- `poweroff` in `safe` mode shuts the VMs down first. In `force` mode, HA restarts them.
""",
    "VMs": """\
- A VM whose `location` is a host starts there, but stays there only with `isBindingHost`. A VM
  without disks gets one when it starts. Changes that can't be applied to a running VM wait for its
  next restart (`vmRebootConfig`).
- In the list, `detail=2` adds `cpuUsage` and `memUsage`, and `detail=0` returns only IDs, names
  and states.
- To create a template, send `isTemplate` with `clone`, or with `PUT` on a stopped VM. Importing a
  template also creates a stopped VM called `NAME-image`.
- Several VMs can have the same name. If a name isn't valid on the command line, `fusion` shows a
  substitute.
- A clone gets only the `disks` that you list, and always a copy of the first disk.
- `action/migrate` refuses a VM with local disks. Move them first with `action/migratevol`.
- Descriptions, groups, folders, customizations, UUIDs, operating systems and boot options are
  labels that only clients use. Tools, `uploadVmData` and VNC settings don't affect guests either.
""",
    "Devices of VMs": """\
- A NIC gets the `ip` and `mac` that you request if they are free, and other addresses if not.
""",
    "Snapshots": """\
- Snapshots of several volumes (`enableActive`) are taken one after another.
""",
    "Volumes and images": """\
- An exported image stays in the datacenter as volumes named `image-…`, which only `fusion volume`
  can list and delete. Importing any other image produces empty disks.
- A volume of `type` `share` is a shared volume, unless it is the first disk of a new VM. Linked
  volumes made from snapshots, or kept without their VM, are full copies.
- `DELETE` with `isOnlyDelDB` hides a volume from clients, and `registevol` brings it back.
- `modifyIOpropertyOfVolume` limits the disk load.
- `canMigratevol` ignores the space that snapshots need, so the move may still be refused.
""",
    "Datastores and arrays": """\
- `storageType` is `advanceSan` on an array, `DSWARE` on a pool and `LOCALPOME` on a host.
- `status` is `ABNORMAL` while the array, pool or host is unavailable, or has lost volumes. A full,
  degraded or evacuated datastore is still `NORMAL`, which is called `CONNECTED` under a host.
- `storageresources` are the arrays, the pools, and a single `local-disks` entry. `storageunits`
  are the arrays' devices (LUNs), named `ARRAY.DEVICE`.
- To create or expand a datastore, pass a free device's `storageUnitUrn`. All hosts can reach a new
  datastore, regardless of `hostUrn`.
""",
    "Networks": """\
- A datacenter without `networks` shows one switch with one port group, both named `default`. You
  can create more port groups, but all VMs can still reach each other. VLAN pools, subnets and
  ports require `networks`.
- A port's `status` is 1 if it or its group is closed, or if it is a mirror destination.
- Create port groups under their switch: `POST portgroups` under the site is a query. Requests with
  `vxlanId` and requests for new switches are refused; use `fusion net switch add`.
""",
    "Metrics, alarms and tasks": """\
- Clusters, hosts and VMs have `cpu_usage`, `mem_usage`, `nic_byte_in` and `nic_byte_out`. Hosts
  also have `domU_cpu_usage` and `domU_mem_usage`; Dom0's usage isn't counted. VMs also have
  `disk_io_in`, `disk_io_out`, `disk_req_in` and `disk_req_out`, where `in` means writes.
- Other metrics are empty strings, as is traffic in a datacenter without `networks`.
- A VM's `mem_usage` comes from its memory profile, so it is unknown for VMs created through the
  API. A host that overcommits memory measures it instead. With more than 100 hosts, historical
  values always come from the profile.
- One-minute averages are kept for an hour, five-minute averages for 12 hours, and hourly averages
  for a week, in emulated time. Restarting the API clears them.
- `svAlarmName` is the emulator's alarm name, such as `host.dead`, and `svAlarmID` is its number.
  `events` searches the latest 5,000 events, except those that raise alarms. Dates are in emulated
  time, as milliseconds since 1970.
""",
}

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
        if title in _NOTES:
            lines.append(_NOTES[title])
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
