"""Rules of clusters by the number that clients give."""

from __future__ import annotations

from collections.abc import Iterable
from fnmatch import fnmatchcase

from cluster.frontends.http.errors import not_found
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.views.rules import rule_index
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1.balancing_pb2_grpc import PlacementRulesStub


async def all_rules(call: Call) -> list[pb.PlacementRule]:
    """Return the rules of all clusters."""
    stub = call.stub(PlacementRulesStub)
    return list((await call.ask(stub.ListRules, pb.ListRulesRequest())).rules)


async def rule_with_index(call: Call, index: int) -> pb.PlacementRule:
    """Return a rule of any cluster. Raises ``HttpError`` if none has this number."""
    for rule in await all_rules(call):
        if rule_index(rule.name) == index:
            return rule
    raise not_found(f"drsRuleIndex: rule {index} not found")


def is_in(name: str, patterns: Iterable[str]) -> bool:
    """Return whether a rule with these names and ``patterns`` has the object ``name``."""
    return any(fnmatchcase(name, pattern) for pattern in patterns)
