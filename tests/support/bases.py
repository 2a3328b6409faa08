"""Datacenter files with a base: a writer for them, and the division of one file into several."""

from __future__ import annotations

import copy
import textwrap
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Any

import pytest
import yaml

from cluster.files.datacenter import DatacenterFileError, load
from fusion.spec import Datacenter

Tree = dict[str, Any]

#: Lists whose entries require a name, apart from the schema, so that tests can contradict it.
NAMED_LISTS = (
    *("clusters", "hosts", "vms", "guest_clusters", "security_groups", "services", "probes"),
    *("site_groups", "storage.pools", "storage.local", "study.prices.tiers"),
    *("networks.switches", "networks.port_groups", "networks.subnets", "networks.mirrors"),
    "networks.physical_switches",
)

#: Values for a base that the later file has to replace.
_DECOYS = {"boot": "77s", "rack": "nowhere", "vcpus": 63, "ha": False, "seed": 4711, "cores": 3}


class Files:
    """Writes files into the current folder, and loads them."""

    def write(self, name: str, content: str | Tree) -> str:
        text = content if isinstance(content, str) else yaml.safe_dump(content, sort_keys=False)
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(textwrap.dedent(text).lstrip("\n"), encoding="utf-8")
        return name

    def load(self, content: str | Tree, name: str = "mine.yaml") -> Datacenter:
        return load(self.write(name, content))

    def refusal(self, content: str | Tree) -> list[str]:
        """Return the lines of the error."""
        with pytest.raises(DatacenterFileError) as refused:
            self.load(content)
        return str(refused.value).splitlines()


def divided(whole: Tree, random: Random) -> tuple[Tree, Tree]:
    """Return a base and changes, without the key ``base``, that together mean ``whole``."""
    return _divided_mapping(copy.deepcopy(whole), "", random)


def _divided_mapping(whole: Tree, above: str, random: Random) -> tuple[Tree, Tree]:
    base: Tree = {}
    changes: Tree = {}
    for key, value in whole.items():
        place = f"{above}{key}"
        is_plain_mapping = isinstance(value, dict) and "kind" not in value
        if place in NAMED_LISTS and isinstance(value, list):
            below, own = _divided_list(value, random)
        elif is_plain_mapping and value and place != "flavours":
            below, own = _divided_mapping(value, f"{place}.", random)
        elif random.random() < 0.5:
            base[key] = value
            continue
        else:
            changes[key] = value
            base |= {key: _DECOYS[key]} if key in _DECOYS else {}
            continue
        base |= {key: below} if below else {}
        changes |= {key: own} if own or not below else {}
    return base, changes


def _divided_list(entries: list[Tree], random: Random) -> tuple[list[Tree], list[Tree]]:
    kept = random.randint(0, len(entries)) if random.random() < 0.5 else len(entries)
    base, changes = entries[:kept], entries[kept:]
    for entry in base:
        for key in [it for it in entry if it not in ("name", "count", "first")]:
            if random.random() < 0.4:
                changes[:0] = _matches(entry, key, entry.pop(key), random)
                entry.update({key: _DECOYS[key]} if key in _DECOYS else {})
    return base, changes


def _matches(entry: Tree, key: str, value: Any, random: Random) -> Iterator[Tree]:
    """Yield entries that give all members ``value``, at once or in two random parts."""
    first = entry.get("first", 1)
    names = [entry["name"].format(first + index) for index in range(entry.get("count", 1))]
    depends_on_position = key in ("initial_host", "mhz", "power", "flavours", "belongs_to_host")
    is_spread = isinstance(value, dict) and value.get("phase") == "spread"
    if len(names) == 1 or depends_on_position or is_spread or random.random() < 0.3:
        yield {"match": names, key: value}
        return
    random.shuffle(names)
    middle = random.randint(1, len(names) - 1)
    yield {"match": names[:middle], key: value}
    yield from ({"match": name, key: value} for name in names[middle:])
