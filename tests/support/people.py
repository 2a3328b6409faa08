"""A datacenter with names as people have them: hosts with a domain, VMs in several scripts."""

from __future__ import annotations

import unicodedata
from pathlib import Path
from typing import Any

import yaml

#: ``Müller`` as macOS writes it in names of files, with the two dots as a character of their own.
DECOMPOSED = unicodedata.normalize("NFD", "Müller")

_VM = {"vcpus": 2, "memory": "1GiB"}

PEOPLE: dict[str, Any] = {
    "datacenter": "people",
    "hosts": [{"name": "esx-{:02d}.example.org", "count": 4, "cores": 16, "memory": "64GiB"}],
    "networks": {},
    "storage": {
        "arrays": [{"name": "san-1", "datastores": [{"name": "gold", "capacity": "4TiB"}]}],
        "local": [{"name": "ssd", "hosts": "esx-0[1-3]", "capacity": "1TiB"}],
    },
    "vms": [
        {"name": "数据库-{:02d}", "count": 2, "initial_host": ["esx-01", "esx-02"], **_VM},
        {"name": "Müller", "initial_host": "esx-01", "ha": False, **_VM},
        {"name": "सेवा", "volumes": [{"size": "1GiB", "datastore": "ssd.esx-03"}], **_VM},
    ],
    "clients": [{"vms": "all"}],
    "services": [{"name": "财务系统", "needs": [{"primary": "数据库-0[12]", "takeover": "5s"}]}],
}


def write_yaml(file: Path, tree: dict[str, Any]) -> str:
    """Write ``tree`` to ``file``, and return its path."""
    file.write_text(yaml.safe_dump(tree, allow_unicode=True), encoding="utf-8")
    return str(file)
