"""Copies of the user's rule files in the folder of a run, which each of its Prometheus loads."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from cluster.live.run.run_folder import last_launched
from cluster.live.run.run_state import home
from cluster.system.files import write_atomically
from cluster.telemetry.observe.own_rules import RuleFile
from cluster.telemetry.observe.places import OWN_RULES


def keep_rule_files(files: Sequence[RuleFile], run: Path, datacenter: str) -> None:
    """Copy ``files`` to the folder ``run``; a file that was copied before is updated."""
    for file in files:
        key = hashlib.sha256(os.fsencode(file.path.resolve())).hexdigest()[:12]
        copy = run / OWN_RULES.replace("*", key)
        copy.parent.mkdir(exist_ok=True)
        groups = [_for_prometheus(group, datacenter) for group in file.groups]
        write_atomically(copy, yaml.safe_dump({"groups": groups}, sort_keys=False))


def notes_on_former_rules(datacenter: str) -> list[str]:
    """Return a note for a resume without rules of the user, if the last run had some."""
    former = last_launched(home() / datacenter)
    if former is None or not any(former.glob(OWN_RULES)):
        return []
    return [
        "the last run used your own rules, which aren't kept on resume; add them with 'fusion "
        f"observe {datacenter} --rules FILE'"
    ]


def _for_prometheus(group: Mapping[str, Any], datacenter: str) -> dict[str, Any]:
    """Return ``group`` with the label by which dashboards and reports select alerts."""
    default = {"datacenter": f'{{{{ or $labels.datacenter "{datacenter}" }}}}'}
    if "datacenter" in (group.get("labels") or {}):
        default = {}
    rules = [
        rule | {"labels": default | (rule.get("labels") or {})} if rule.get("alert") else rule
        for rule in group["rules"]
    ]
    limit = {"limit": int(group["limit"])} if group.get("limit") else {}
    return {**group, **limit, "rules": rules}
