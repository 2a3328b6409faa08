"""Small experiments that fail, and a user who types the lines of a remedy into a file."""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import yaml

from cluster.tools.chaos.file import Loaded, load

HOST = {"cores": 8, "memory": "32GiB"}

_COMMENT = re.compile(
    r"(?:at the top level|(?:in|at the end of) (?P<section>[\w.]+))"
    r"(?P<of_experiment> of the experiment)?(?:: (?P<names>.+))?"
)


def hosts(count: int, **keys: Any) -> dict[str, Any]:
    return {"name": "h{}", "count": count, **HOST, **keys}


def vm(name: str, host: Any = None, gib: int = 1, **keys: Any) -> dict[str, Any]:
    place = {"initial_host": host} if host else {}
    return {"name": name, "vcpus": 1, "memory": f"{gib}GiB", "boot": "2s", **place, **keys}


#: Two web servers on one host, of which ``app`` needs one.
PAIR = {
    "vms": [vm("web-{}", "h1", count=2)],
    "services": [{"name": "app", "needs": [{"any": "web-*"}]}],
}


#: With a limit of 3 s, it has two candidates: a rule that passes after two runs, and HA.
PAIR_WITHOUT_HA = PAIR | {"vms": [vm("web-{}", "h1", count=2, ha=False)]}


def fault(kind: str = "host_crash", targets: Any = "h1", **keys: Any) -> dict[str, Any]:
    return {"kind": kind, "at": "2s", "targets": targets, **keys}


def written(
    folder: Path, datacenter: dict[str, Any] | str, limit: str = "20s", **keys: Any
) -> Loaded:
    """Write both files. Unless they say otherwise, ``app`` needs ``db``, whose host h1 dies."""
    if isinstance(datacenter, dict):
        services = [{"name": "app", "needs": [{"all": "db"}]}]
        usual = {"hosts": [hosts(3)], "vms": [vm("db", "h1")], "services": services}
        datacenter = yaml.safe_dump(usual | datacenter, sort_keys=False)
    (folder / "site.yaml").write_text(datacenter)
    experiment = {
        "question": "Is the app back in time?",
        "datacenter": "site.yaml",
        "settle": "3s",
        "duration": "30s",
        "faults": [fault()],
        "expectations": [f"service_lost_s of app <= {limit}"],
    }
    (folder / "test.yaml").write_text(yaml.safe_dump(experiment | keys))
    return load(str(folder / "test.yaml"))


def type_in(lines: Iterable[str], datacenter: Path, experiment: Path) -> None:
    """Put each line where its comment says."""
    for line in lines:
        comment = _COMMENT.fullmatch(line.partition("  # ")[2])
        file = experiment if comment["of_experiment"] else datacenter
        tree = yaml.safe_load(file.read_text())
        section = tree
        for key in comment["section"].split(".") if comment["section"] else ():
            section = section[key]
        value = yaml.safe_load(line)
        if comment["names"]:
            for number, entry in enumerate(section, 1):
                labels = {entry.get("name"), f"{entry.get('name')} (entry {number})"}
                if labels.intersection(comment["names"].split(", ")):
                    entry.update(value)
        elif isinstance(section, list):
            section.extend(value)
        else:
            section.update(value)
        file.write_text(yaml.safe_dump(tree, sort_keys=False))
