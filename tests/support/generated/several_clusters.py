"""Generated datacenter files with two to four clusters, some of which are coupled."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Any

from cluster.files import datacenter as datacenter_file
from cluster.files.datacenter.room import vms_without_room
from fusion.errors import InvalidInput
from tests.support.generated.capabilities import Selection, capabilities
from tests.support.generated.files import draw_file

#: They keep all clusters together, add a cluster, or stop a VM that a survey needs.
_LEFT_OUT = ("second-site", "second-cluster", "stopped-vms", "scheduled-vms", "hibernation")

#: Lists in the file of which each cluster has its own entries. The first cluster gives the rest.
_OWN_LISTS = ("clusters", "hosts", "vms", "services", "traffic", "clients", "guest_clusters")
_OWN_STORAGE = ("pools", "local")

#: Beginnings of the names and patterns that differ from cluster to cluster, in a file as JSON.
_OWN_NAME = re.compile(
    r'(?<=")(?=h[\d*\[]|(web|db|cache|agent|vrm)-|\[(wd|dw)\]|'
    r"(main|shop|records|portal|queries|reporting|consensus|sql|reports|backup|user|buyer|orders"
    r'|rule|tank|duo|ssd|zfs)")'
)

File = dict[str, Any]


def write_file(seed: int, folder: Path) -> Path:
    """Write a valid file. In some, one of the ``COUPLINGS`` joins the first two clusters."""
    random, path = Random(f"clusters {seed}"), folder / "datacenter.yaml"
    while True:
        file = _draw(random)
        if random.random() < 0.3:
            COUPLINGS[random.choice([*COUPLINGS])](file)
        path.write_text(json.dumps(file), "utf-8")
        with suppress(InvalidInput):
            if not vms_without_room(datacenter_file.load(str(path))):
                return path


def _draw(random: Random) -> File:
    selection = Selection("library")
    for capability in capabilities().values():
        is_drawn = capability.share is not None and random.random() < capability.share
        if is_drawn and not {capability.name, *capability.needs}.intersection(_LEFT_OUT):
            selection.add(capability)
    file = draw_file(selection.capabilities, random)
    file.pop("unknown", None)
    for prefix in "bcd"[: random.randint(1, 3)]:
        own = Selection()
        for capability in selection.capabilities:
            if random.random() < 0.7:
                own.add(capability)
        text = json.dumps(draw_file(own.capabilities, random))
        _add_cluster(file, json.loads(_OWN_NAME.sub(f"{prefix}.", text)), prefix)
    return file


def _add_cluster(file: File, other: File, prefix: str) -> None:
    for client in other.get("clients", ()):
        if client.get("vms") == "all":
            client["vms"] = f"{prefix}.*"
    for key in _OWN_LISTS:
        if key in other:
            file[key] = [*file.get(key, ()), *other[key]]
    for key in _OWN_STORAGE:
        if entries := other.get("storage", {}).get(key):
            storage = file.setdefault("storage", {})
            storage[key] = [*storage.get(key, ()), *entries]


def _vm(file: File, name: str) -> File:
    return next(vm for vm in file["vms"] if vm["name"] == name)


def _service(file: File) -> None:
    service = {"name": "across", "needs": [{"all": "db-1"}, {"all": "b.web-1"}]}
    file["services"] = [*file.get("services", ()), service]


def _boot_need(file: File) -> None:
    for name in ("b.web-1", "b.db-1", "b.db-2"):
        _vm(file, name)["boot_needs"] = "cache-1"
    _vm(file, "cache-1")["ha"] = False


def _pool(file: File) -> None:
    pool = {"name": "lent", "like": "ceph", "hosts": "h*", "disks": "1TiB"}
    storage = file.setdefault("storage", {})
    storage["pools"] = [*storage.get("pools", ()), pool]
    _vm(file, "b.db-1")["volumes"] = [{"size": "2GiB", "datastore": "lent"}]


def _traffic(file: File) -> None:
    flow = {"name": "across", "from": ["b.web-1"], "to": ["db-1"], "every": "500ms"}
    file["traffic"] = [*file.get("traffic", ()), flow]
    service = {"name": "remote", "needs": [{"any": "db-1", "over": "across"}]}
    file["services"] = [*file.get("services", ()), service]


def _manager(file: File) -> None:
    file["vrm"] = {"vms": ["db-2"], "needed_for_ha": True}


COUPLINGS: dict[str, Callable[[File], None]] = {
    "service": _service,
    "boot-need": _boot_need,
    "pool": _pool,
    "traffic": _traffic,
    "manager": _manager,
}
