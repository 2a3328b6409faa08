"""Search for the managers of an export, and their own VMs."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from cluster.files.importers.inventory import Cluster, Host, ImportedInventory, Manager, Vm
from cluster.files.importers.names import is_same_host, short

_LIKE_VCENTER = re.compile(r"vcenter|vcsa", re.I)
_LIKE_VRM = re.compile(r"(?<![a-z])vrm(?![a-z])", re.I)
#: Node of a VRM. The installer of FusionCompute names them VRM01 and VRM02.
_VRM_NODE = re.compile(r"(?P<site>.*)(?<![a-z])vrm[-_ ]?0*(?P<number>[0-9]+)", re.I)
_ONE_VRM = (["1"], ["2"], ["1", "2"])
#: Server as users enter it, possibly as a URL or with a port.
_SERVER = re.compile(r"(?:https?://)?([^:/]+)(?::[0-9]+)?(?:/.*)?")
_LOOPBACK = ("localhost", "127.0.0.1")


def find_managers(inventory: ImportedInventory) -> list[Manager]:
    """Return the VRM of a FusionCompute export, or each vCenter of a vSphere export."""
    if inventory.platform == "fusioncompute":
        return [_vrm(inventory)]
    return list(_vcenters(inventory)) if inventory.platform == "vsphere" else []


def _vrm(inventory: ImportedInventory) -> Manager:
    matches = ((vm, _VRM_NODE.fullmatch(vm.name)) for vm in inventory.vms if vm.start)
    nodes = {vm: match for vm, match in matches if match}
    has_usual_names = not any(match["site"] for match in nodes.values())
    is_certain = has_usual_names and sorted(it["number"] for it in nodes.values()) in _ONE_VRM
    vms = list(nodes) or _running_first([vm for vm in inventory.vms if _LIKE_VRM.search(vm.name)])
    vms.sort(key=lambda vm: vm.name.casefold())  # the first one is active
    return Manager(inventory.platform, frozenset(inventory.clusters), tuple(vms), is_certain)


def _vcenters(inventory: ImportedInventory) -> Iterator[Manager]:
    hosts_name_server = any(host.group for host in inventory.hosts) or not inventory.vms
    managed: Sequence[Host | Vm] = inventory.hosts if hosts_name_server else inventory.vms
    clusters_of: dict[str, set[Cluster]] = {}
    for each in managed:
        clusters_of.setdefault(each.group.casefold(), set()).add(each.cluster)
    if len(clusters_of) == 1:  # it also manages the clusters without VMs
        clusters_of = {server: set(inventory.clusters) for server in clusters_of}
    for server, clusters in clusters_of.items():
        address = _address(server)
        named = [vm for vm in inventory.vms if address and _has_address(vm, address)]
        running = [vm for vm in named if vm.start]
        likely = [
            vm for vm in inventory.vms if vm.cluster in clusters and _LIKE_VCENTER.search(vm.name)
        ]
        vms = running or _running_first(list(dict.fromkeys(named + likely)))
        yield Manager(inventory.platform, frozenset(clusters), tuple(vms), len(running) == 1)


def _address(server: str) -> str:
    """Return the host name or IP address in ``server``; empty if it tells nothing."""
    address = found[1] if (found := _SERVER.fullmatch(server)) else server
    return "" if short(address) in _LOOPBACK else address


def _has_address(vm: Vm, address: str) -> bool:
    if address in vm.addresses or is_same_host(vm.guest_name, address):
        return True
    is_in_other_domain = short(vm.guest_name) == short(address)
    return is_same_host(vm.name, address) and not is_in_other_domain


def _running_first(vms: list[Vm]) -> list[Vm]:
    """Return those of ``vms`` that are running, or else all of them."""
    return [vm for vm in vms if vm.start] or vms
