"""Balancing of a cluster and its rules in the JSON of FusionCompute."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any
from zlib import crc32

from cluster.frontends.identities import Urns
from cluster.rpc.v1 import balancing_pb2, vrm_pb2

#: Kinds of rules with their numbers in the product.
RULE_TYPES = {"keep-together": 1, "keep-apart": 2, "vms-to-hosts": 3}
DRS_LEVELS = {"manual": 1, "automatic": 3}
POWER_LEVELS = {"off": 0, "manual": 1, "automatic": 2}
FACTORS = {"cpu": 1, "memory": 2, "both": 3}


def balancing_view(
    urns: Urns,
    cluster: vrm_pb2.Cluster,
    rules: Iterable[balancing_pb2.PlacementRule],
    vm_ids: Mapping[str, str],
) -> dict[str, Any]:
    """Return the setting of ``cluster``; ``vm_ids`` has the identities of VMs by name."""
    balancing, power = cluster.balancing, cluster.power
    return {
        "drsLevel": DRS_LEVELS.get(balancing.automation, 3),
        "factor": FACTORS.get(balancing.criterion, 3),
        "drsFragmentLimen": _by_hour(balancing.levels),
        "powerLevel": POWER_LEVELS.get(power.automation, 0),
        "powerFragmentLimen": _by_hour(power.levels),
        "drsRules": [
            rule_view(rule.name, RULE_TYPES.get(rule.kind, 0), _vms(urns, rule, vm_ids))
            for rule in rules
        ],
    }


def rule_view(name: str, kind: int, vms: list[dict[str, str]]) -> dict[str, Any]:
    return {"ruleIndex": rule_index(name), "ruleName": name, "ruleType": kind, "vms": vms}


def rule_index(name: str) -> int:
    """Return the number by which clients refer to a rule; it survives restarts."""
    return crc32(name.encode()) >> 1


def _by_hour(levels: Iterable[int]) -> list[dict[str, int]]:
    return [{"fragmentTime": hour, "limen": level} for hour, level in enumerate(levels)]


def _vms(
    urns: Urns, rule: balancing_pb2.PlacementRule, vm_ids: Mapping[str, str]
) -> list[dict[str, str]]:
    return [
        {"name": name, "urn": urns.of("vms", vm_ids[name]) if name in vm_ids else ""}
        for name in rule.vms
    ]
