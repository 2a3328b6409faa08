"""Reader of the resources of a Proxmox VE cluster, as its command ``pvesh`` prints them."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Mapping, Sequence
from typing import Any

from cluster.files.importers.inventory import (
    ASSUMED_MHZ,
    Cluster,
    Datastore,
    Host,
    ImportedInventory,
    Vm,
    Volume,
)
from cluster.files.importers.proxmox_replication import COMMAND as JOBS_COMMAND
from cluster.files.importers.proxmox_replication import Job, apply_jobs
from cluster.files.importers.storage.likely_places import follow_used_space, mark_guessed_places
from cluster.files.importers.storage_products import CEPH
from cluster.files.importers.tables import cells
from fusion.base.names import some_of
from fusion.errors import InvalidInput
from fusion.settings.unknowns import UnknownKind

COMMAND = "pvesh get /cluster/resources --output-format json"

_GUESTS = ("qemu", "lxc")
#: Types of entries. The last three group or connect others, and have no resources of their own.
_TYPES = ("node", "storage", *_GUESTS, "pool", "sdn", "network")
_DISKS = ("images", "rootdir")
#: Types of storage that Ceph provides, and those that are outside the nodes if they are shared.
_CEPH = ("rbd", "cephfs")
_REMOTE = ("nfs", "cifs", "iscsi", "iscsidirect", "lvm", "zfs")
_NUMBERS = ("maxcpu", "maxmem", "maxdisk", "cpu", "vmid", "shared", "template")

#: States of HA resources that are recovered after a failure, that are to be stopped, and that HA
#: leaves alone.
_HA_ACTIVE = (
    *("started", "starting", "request_start", "enabled", "queued"),
    *("migrate", "relocate", "freeze", "fence", "recovery"),
)
_HA_STOPPED = ("stopped", "stopping", "request_stop")
_HA_OFF = ("", "ignored", "disabled")

Resource = Mapping[str, Any]


def read_resources(text: str, source: str, jobs: Sequence[Job] | None = None) -> ImportedInventory:
    """Return the content of ``text``, with the ``jobs`` of replication if they are known.

    Raises ``InvalidInput`` if it is no list of resources.
    """
    resources = _resources(text, source)
    inventory = ImportedInventory(source.partition(".")[0], source, "proxmox")
    cluster = Cluster("default")
    nodes = [each for each in resources if each["type"] == "node"]
    inventory.hosts += _hosts(nodes, cluster, inventory)
    inventory.clusters.append(cluster)
    hosts = {host.name: host for host in inventory.hosts}
    contents = _datastores(resources, hosts, inventory)
    inventory.datastores += contents
    for resource in resources:
        if resource["type"] in _GUESTS:
            vm = _vm(resource, cluster, hosts, inventory)
            inventory.vms += [vm] if vm is not None else []
    follow_used_space(inventory, {it for it, kinds in contents.items() if kinds <= {*_DISKS}})
    mark_guessed_places(inventory)
    inventory.datastores = [  # those without a size are offline
        each for each, vms in inventory.vms_by_datastore().items() if each.capacity_bytes or vms
    ]
    if jobs is None:
        _mark_replication(resources, inventory)
    else:
        apply_jobs(jobs, _zfs_pools(resources), inventory)
    _report_unknown_types(resources, inventory)
    _mark_unlisted_guests(resources, hosts, inventory)
    inventory.state_missing_hosts("export the file as a user who can see all nodes")
    inventory.assume("hosts", f"cores run at {ASSUMED_MHZ} MHz, and each thread counts as a core")
    where = "Ceph, or else on " if inventory.pools else ""
    inventory.assume(
        "vms",
        f"only each VM's first disk is included; it is on {where}the largest shared datastore, or "
        "else on the largest local one, unless the space in use rules that out",
    )
    inventory.assume(
        "clusters",
        "each node has one vote, and there are no HA groups or rules; the export doesn't show "
        "QDevices, so set quorum: {arbiter: true} if you have one",
    )
    inventory.assume(
        "vms",
        "VMs without HA stay off after their node resets, because the export doesn't include "
        "onboot; set autostart: true for VMs that use it",
    )
    all_shared = not any(each.is_local for vm in inventory.vms for each in vm.datastores)
    if all_shared and {each.is_local for each in inventory.datastores} == {True, False}:
        inventory.assume(
            "vms",
            "disks are on shared storage, although the nodes also have local storage; change the "
            "datastore of any volumes that are local",
        )
    return inventory


def _mark_replication(resources: Sequence[Resource], inventory: ImportedInventory) -> None:
    """Mark the local datastores of VMs with HA, on nodes that could replicate them.

    That needs a ZFS pool of one name on several nodes. The export has no jobs of replication, and
    does not say which local storage a VM uses.
    """
    storage = [each for each in resources if each["type"] == "storage"]
    replicating: dict[str, str] = {}  # the first such pool of each node
    pools = _zfs_pools(resources)
    for pool in sorted(pools):
        nodes = {_node(each) for each in storage if cells.text(each.get("storage")) == pool}
        if len(nodes) > 1:
            replicating = dict.fromkeys(nodes, pool) | replicating
    suggested = set[str]()
    for datastore, vms in inventory.vms_by_datastore().items():
        if datastore.is_local and datastore.group in replicating and any(vm.ha for vm in vms):
            datastore.unknown.add(UnknownKind.REPLICATION)
            name = datastore.name.removesuffix(f".{datastore.group}")
            suggested.add(name if name in pools else replicating[datastore.group])
    for pool in sorted(suggested):
        inventory.assume(
            "storage",
            f"{pool} is not replicated; if it is, import again with --replication and the output "
            f"of '{JOBS_COMMAND}', or add this to a file that uses this one as its base: storage: "
            f"{{local: [{{match: {pool}, replication: 15m}}]}}",
        )


def _zfs_pools(resources: Sequence[Resource]) -> set[str]:
    storage = (each for each in resources if each["type"] == "storage")
    return {cells.text(it.get("storage")) for it in storage if _word(it, "plugintype") == "zfspool"}


def _report_unknown_types(resources: Sequence[Resource], inventory: ImportedInventory) -> None:
    unknown = [each for each in resources if each["type"] not in _TYPES]
    if unknown:
        types = list(dict.fromkeys(repr(each["type"][:40]) for each in unknown))
        names = [cells.text(each.get("id") or each.get("name"))[:40] or "no id" for each in unknown]
        inventory.omitted.append(
            f"entries of an unknown type ({some_of(types)}): {len(unknown):,} ({some_of(names)})"
        )


def _mark_unlisted_guests(
    resources: Sequence[Resource], hosts: Mapping[str, Host], inventory: ImportedInventory
) -> None:
    """Mark nodes whose guests hold memory but do not run in the file, such as paused ones."""
    running = {vm.identity for vm in inventory.vms if vm.start}
    for each in resources:
        holds_memory = _word(each, "status") == "running" or _number(each, "mem") > 0
        is_guest = each["type"] in _GUESTS or each["type"] not in _TYPES
        is_listed = each["type"] in _GUESTS and str(int(_number(each, "vmid"))) in running
        if is_guest and holds_memory and not is_listed and _node(each) in hosts:
            hosts[_node(each)].has_unlisted_vms = True


def _resources(text: str, source: str) -> Sequence[Resource]:
    """Return the entries of ``text``, which the web interface wraps in a mapping."""
    try:
        found = json.loads(text)
    except (ValueError, RecursionError) as error:
        place = f", line {error.lineno}" if isinstance(error, json.JSONDecodeError) else ""
        raise InvalidInput(
            f"{source}{place}: invalid JSON; create the file with: {COMMAND}"
        ) from None
    if isinstance(found, dict):
        found = found.get("data", found)
    resources = (
        [each for each in found if isinstance(each, dict)] if isinstance(found, list) else []
    )
    resources = [{**each, "type": _word(each, "type")} for each in resources]
    if not any(each["type"] == "node" and each.get("node") for each in resources):
        raise InvalidInput(f"{source}: no nodes found; create the file with: {COMMAND}")
    return _checked(resources, source)


def _checked(resources: Sequence[Resource], source: str) -> Sequence[Resource]:
    """Return each resource once. Raises ``InvalidInput`` for cells that are no numbers, and for
    clusters that were joined although their names are the same.
    """
    found: dict[str, Resource] = {}
    for number, resource in enumerate(resources):
        name = cells.text(resource.get("id")) or f"{resource['type']} {number}"
        if found.setdefault(name, resource) != resource:
            raise InvalidInput(
                f"{source}: {name} appears twice with different values; import one cluster at a "
                "time"
            )
        for key in _NUMBERS:
            value = resource.get(key)
            if not (value in (None, "") or isinstance(value, bool) or _is_number(value)):
                raise InvalidInput(f"{source}, {name}, {key}: {str(value)[:40]!r} is not a number")
    return list(found.values())


def _is_number(value: object) -> bool:
    return cells.decimal(value) is not None


def _hosts(nodes: Sequence[Resource], cluster: Cluster, inventory: ImportedInventory) -> list[Host]:
    """Return the nodes. One that is down has no size there, and gets that of the largest.

    One in another state than online, such as unknown, is off: its vote must not hide a weak quorum.
    """
    largest = max(nodes, key=lambda node: (_number(node, "maxcpu"), _number(node, "maxmem")))
    if not (_number(largest, "maxcpu") and _number(largest, "maxmem")):
        raise InvalidInput(
            f"{inventory.source}: no node reports its size; export the file while the nodes are up"
        )
    hosts = []
    for node in nodes:
        known = _number(node, "maxcpu") > 0 and _number(node, "maxmem") > 0
        sized, status = node if known else largest, _word(node, "status")
        host = Host(
            name=cells.text(node.get("node")),
            cluster=cluster,
            sockets=1,
            cores=int(_number(sized, "maxcpu")),
            mhz=ASSUMED_MHZ,
            memory_bytes=int(_number(sized, "maxmem")),
            start=status == "online" or (known and not status),
            unknown={UnknownKind.MHZ},
        )
        if known and "cpu" in node:
            host.stated.used_mhz = _number(node, "cpu") * host.cores * host.mhz
        if known and "mem" in node:
            host.stated.used_bytes = _number(node, "mem")
        host.remarks += ["offline in the export"] if status == "offline" else []
        host.remarks += [] if known else ["assumed size"]
        if status not in ("online", "offline"):
            inventory.assume_state(host, cells.text(node.get("status")))
        if (state := _word(node, "hastate")) not in ("", "online"):
            inventory.leave_out(host, f"hastate {state[:40]!r}")
        hosts.append(host)
    return hosts


def _datastores(
    resources: Sequence[Resource], hosts: Mapping[str, Host], inventory: ImportedInventory
) -> dict[Datastore, set[str]]:
    """Return the storage for disks, with its contents: shared one once, local one per node."""
    named: dict[str, list[Resource]] = {}
    for resource in resources:
        if resource["type"] == "storage":
            named.setdefault(cells.text(resource.get("storage")), []).append(resource)
    silent = hosts.keys() - {_node(row) for rows in named.values() for row in rows}
    found = {}
    for name, rows in named.items():  # the row of a node that is down may have only its names
        content = {it for row in rows for it in re.findall(r"\w+", str(row.get("content", "")))}
        if content.isdisjoint(_DISKS):
            continue
        kind = max(_word(row, "plugintype") for row in rows)
        if kind not in _CEPH and not any(_number(row, "shared") for row in rows):
            for node, row in {_node(row): row for row in rows}.items():
                found[local := _datastore(f"{name}.{node}", row, {node}, hosts)] = content
                local.is_local, local.stated_hosts, local.group = True, 1, node
            continue
        nodes = (silent | set(map(_node, rows))) - {""}
        largest = max(rows, key=lambda row: _number(row, "maxdisk"))
        found[shared := _datastore(name, largest, nodes, hosts)] = content
        if kind in _CEPH:
            shared.product, shared.stated_hosts = CEPH, len(nodes)
        elif not kind:
            shared.unknown.add(UnknownKind.TYPE)
            if "ceph" in name.casefold():
                inventory.warnings.append(f"storage {name} has an unknown type (perhaps Ceph)")
        elif kind not in _REMOTE:
            shared.lacks(f"unknown type {kind[:40]}")
    return found


def _datastore(name: str, row: Resource, nodes: set[str], hosts: Mapping[str, Host]) -> Datastore:
    used = cells.decimal(row.get("disk"))
    return Datastore(
        name,
        int(_number(row, "maxdisk")),
        None if used is None else max(int(used), 0),
        hosts=[host for node, host in hosts.items() if node in nodes],
        names_hosts=True,
    )


def _likely_datastore(
    node: str, host: Host | None, inventory: ImportedInventory
) -> Datastore | None:
    """Return the datastore for the disks of a node's VMs, which the export does not name.

    Ceph comes before a larger array, which would hide that disks fail with nodes.
    """
    return max(
        (each for each in inventory.datastores if each.group in ("", node)),
        key=lambda each: (
            host is None or host in each.hosts,
            each.capacity_bytes > 0,
            not each.is_local,
            each.product is not None,
            each.capacity_bytes,
        ),
        default=None,
    )


def _vm(
    resource: Resource, cluster: Cluster, hosts: Mapping[str, Host], inventory: ImportedInventory
) -> Vm | None:
    """Return a VM or container, None if it is left out."""
    node = _node(resource)
    # Containers can have a part of a core.
    vcpus, memory = math.ceil(_number(resource, "maxcpu")), int(_number(resource, "maxmem"))
    vmid = int(_number(resource, "vmid"))
    if _number(resource, "template"):
        inventory.skip("templates", inventory.source, vmid, "VM IDs")
        return None
    if not (vcpus and memory):
        inventory.skip("VMs without a size, whose node is down", inventory.source, vmid, "VM IDs")
        return None
    running = _word(resource, "status") == "running"
    load = _number(resource, "cpu")
    disk = int(_number(resource, "maxdisk"))
    datastore = _likely_datastore(node, hosts.get(node), inventory)
    vm = Vm(
        name=cells.text(resource.get("name")) or f"vm-{vmid}",
        cluster=cluster,
        host=hosts.get(node),
        missing_host="" if node in hosts else node,
        vcpus=vcpus,
        mhz=ASSUMED_MHZ,
        memory_bytes=memory,
        # Newer versions also have the view of the host, which includes all caches of the guest.
        used_bytes=_number(resource, "memhost") or _number(resource, "mem"),
        start=running,
        percent=min(max(100 * load, 0.0), 100.0) if running else None,
        volumes=(Volume(disk, datastore),) if disk else (),
        group=str(vmid),
        identity=str(vmid),
        is_container=resource["type"] == "lxc",
    )
    if _word(resource, "status") not in ("running", "stopped"):
        inventory.assume_state(vm, cells.text(resource.get("status")))
    _set_ha(vm, _word(resource, "hastate"), inventory)
    if vm.start and not vm.ha:
        vm.unknown.add(UnknownKind.AUTOSTART)
    return vm


def _set_ha(vm: Vm, state: str, inventory: ImportedInventory) -> None:
    vm.ha = state not in _HA_OFF
    if state == "error" or (vm.start and state in _HA_STOPPED):
        vm.ha = False
        inventory.assume_of(vm, f"HA doesn't restart VMs with hastate {state!r}")
    elif state not in (*_HA_ACTIVE, *_HA_STOPPED, *_HA_OFF):
        inventory.assume_of(vm, f"HA restarts VMs with the unknown hastate {state[:40]!r}")
        vm.cluster.unknown.add(UnknownKind.HA)


def _node(resource: Resource) -> str:
    return cells.text(resource.get("node"))


def _word(resource: Resource, key: str) -> str:
    return cells.text(resource.get(key)).casefold()


def _number(resource: Resource, key: str) -> float:
    """Return a number of ``resource``, 0 if it is missing."""
    value = resource.get(key)
    return cells.decimal(value) or float(value is True)
