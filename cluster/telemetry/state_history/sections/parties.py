"""Nodes of the VRM and of arrays with a standby, and the other site with its groups.

Each party is asked directly, so these tables also follow a takeover or a fail-over, while the VRM
of this site does not answer.
"""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any, Protocol

import grpc

from cluster.rpc import pair_state
from cluster.rpc.site_groups import group_row, groups_of
from cluster.rpc.v1 import replicas_pb2, sites_pb2
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.runtime.parties import VRM, VRM_NODES
from cluster.telemetry.state_history.sections.pace import Pace, Slow
from cluster.telemetry.state_history.sections.section import Channel, Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline
from fusion.spec import Datacenter

#: Time limit for the answer of a party.
ANSWER_S = 2.0
#: Instants of copies that differ by less are the same, read at different times.
_SAME_COPY_S = 2.0
#: Samples after which a datacenter without another site is asked whether it has got one.
_UNPAIRED_SAMPLES = 9


class PartySource(Protocol):
    """Access to the parties beside the VRM, which each world has in its own way."""

    async def role(self, node: str) -> replicas_pb2.NodeRole | None:
        """Return the role of a node of the VRM or of an array; ``None`` without an answer."""

    def site(self, name: str) -> Channel | None:
        """Return a channel to the VRM of the other site; ``None`` if that does not run."""


def pairs_of(datacenter: Datacenter) -> dict[str, Sequence[str]]:
    """Return the nodes of the VRM and of each array, as far as they have a standby."""
    arrays = {array.name: array.nodes for array in datacenter.arrays if array.standby}
    return {**({VRM: VRM_NODES} if datacenter.standby_vrm else {}), **arrays}


class _LastAnswer[T]:
    """Question to a party that may hang; its last answer holds until the next one, or a timeout."""

    def __init__(self, question: Callable[[], Awaitable[T | None]]) -> None:
        self._slow = Slow(question)
        self._last: T | None = None

    async def get(self) -> T | None:
        answer = await self._slow.answer()
        if not self._slow.waits:
            self._last = answer
        return self._last


class Parties:
    """The tables ``nodes``, ``sites`` and ``site_groups``.

    A row of ``nodes`` is a state of a pair, in the words of ``fusion vrm status``. A row of
    ``site_groups`` has those of ``fusion site status``, and the instant of the last complete copy.
    """

    def __init__(self, vrm: Channel, datacenter: Datacenter, source: PartySource) -> None:
        self._vrm, self._source, self._here = vrm, source, datacenter.name
        self._pairs = {
            name: {node: _LastAnswer(partial(source.role, node)) for node in nodes}
            for name, nodes in pairs_of(datacenter).items()
        }
        self._other = datacenter.second_site.datacenter.name if datacenter.second_site else ""
        self._asked = _LastAnswer(self._ask_here), _LastAnswer(self._ask_other)
        self._unpaired = Pace(soonest=_UNPAIRED_SAMPLES, latest=_UNPAIRED_SAMPLES)
        self._nodes, self._sites = StateTimeline("nodes"), StateTimeline("sites")
        self._groups = StateTimeline("site_groups")
        self._known: list[str] = []

    async def read(self, now_s: float, patch: Patch) -> None:
        """Add what has changed to ``patch``."""
        now_s = math.floor(now_s * 10) / 10  # rounded up, a row would begin after its frame
        for name, nodes in self._pairs.items():
            roles = {node: await answer.get() for node, answer in nodes.items()}
            self._nodes.put(name, _pair_row(name, roles), now_s, patch)
        if self._other or self._unpaired.is_time(None):
            await self._read_sites(now_s, patch)

    async def _ask_here(self) -> sites_pb2.SitesStatus | None:
        return await site_status(self._vrm)

    async def _ask_other(self) -> sites_pb2.SitesStatus | None:
        return await site_status(self._source.site(self._other))

    async def _read_sites(self, now_s: float, patch: Patch) -> None:
        here = await self._asked[0].get()
        if here is not None and (here.other or self._sites.state("")):
            self._other = here.other
        if not self._other:
            self._sites.end("", now_s, patch)
            self._put_groups({}, now_s, patch)
            return
        other = await self._asked[1].get()
        if other is not None and other.other != self._here:
            other = None  # another datacenter of that name, or one that is yet to be paired
        answers = [each for each in (here, other) if each is not None and each.other]
        if not answers and self._sites.state("") is None:
            return
        state = {
            "name": self._other,
            "answering": [each.site for each in answers],
            "connected": any(each.answers for each in answers),
        }
        self._sites.put("", state, now_s, patch)
        if answers:
            rows = map(group_row, groups_of(answers))
            self._put_groups({row["name"]: row for row in rows}, now_s, patch)

    def _put_groups(self, rows: Mapping[str, Any], now_s: float, patch: Patch) -> None:
        for name in self._known:
            if name not in rows:
                self._groups.end(name, now_s, patch)
        self._known = list(rows)
        for name, row in rows.items():
            copied_s = None if row["age_s"] is None else round(now_s - row["age_s"], 1)
            before_s = (self._groups.state(name) or {}).get("copied")
            if copied_s is not None and before_s is not None:
                copied_s = before_s if abs(copied_s - before_s) < _SAME_COPY_S else copied_s
            kept = ("name", "state", "served_by", "copied_to", "vms", "reason")
            state = {key: row[key] for key in kept}
            state |= {"every": row["interval_s"], "copied": copied_s}
            self._groups.put(name, state, now_s, patch)


async def site_status(channel: Channel | None) -> sites_pb2.SitesStatus | None:
    """Return the state of the site whose VRM has ``channel``; ``None`` without an answer."""
    if channel is None:
        return None
    try:
        status: sites_pb2.SitesStatus = await SitesStub(channel).GetSites(
            sites_pb2.GetSitesRequest(), timeout=ANSWER_S
        )
    except grpc.aio.AioRpcError:
        return None
    return status


def _pair_row(name: str, roles: Mapping[str, replicas_pb2.NodeRole | None]) -> dict[str, Any]:
    found = pair_state.document(pair_state.PairState(roles))
    return {
        "name": name,
        "active": found["active"],
        "standby": found["standby"],
        "nodes": [[each["node"], each["role"], each["disk_error"]] for each in found["nodes"]],
        "no_witness": [node for node, role in roles.items() if role and role.witness_away],
        "switchover": found["last_switchover"],
    }
