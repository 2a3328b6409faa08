"""Roles of the members of guest clusters, as their hosts report them on request."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import grpc

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import name_of
from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1.guest_clusters_pb2_grpc import ClusterMembersStub
from cluster.runtime.network import Stubs
from fusion.availability.guest_clusters.condition import (
    DOWN,
    UNKNOWN,
    MemberView,
    State,
    obstacle_of,
    roles_of,
    state_of,
)
from fusion.availability.guest_clusters.roles import Role
from fusion.availability.guest_clusters.spec import GuestClusterSpec


class Condition(NamedTuple):
    """Roles and hosts of the members of a guest cluster, by their names."""

    cluster: GuestClusterSpec
    roles: Mapping[str, str]
    hosts: Mapping[str, str]  # of those that exist; empty where they are on none
    takeovers: int
    obstacle: str = ""  # why its active members take no entries

    @property
    def state(self) -> State:
        return State.NO_WRITES if self.obstacle else state_of(self.roles)

    def having(self, role: Role) -> list[str]:
        return [vm for vm, its in self.roles.items() if its == role]


class ClusterWatch:
    """Sends one request to each host with members. Members need none of this to work."""

    def __init__(
        self, core: Core, clusters: Sequence[GuestClusterSpec], hosts: Stubs[ClusterMembersStub]
    ) -> None:
        self._core = core
        self._hosts = hosts
        self.clusters = {cluster.name: cluster for cluster in clusters}
        #: Last condition of each guest cluster.
        self.last: dict[str, Condition] = {}

    async def read(self, clusters: Sequence[GuestClusterSpec]) -> list[Condition]:
        """Return the present conditions of ``clusters``."""
        named = (self._core.inventory.vm_named(vm) for each in clusters for vm in each.vms)
        vms = [vm for vm in named if vm is not None]
        host_of = {vm.name: name_of(vm.host) for vm in vms}
        hosts = [host for host in dict.fromkeys(host_of.values()) if host]
        replies = dict(zip(hosts, await asyncio.gather(*map(self._ask, hosts)), strict=True))
        found = (one for reply in replies.values() if reply is not None for one in reply.members)
        newest = {one.vm_number: one for one in sorted(found, key=lambda one: one.epoch)}
        views = {
            vm.name: MemberView(
                Role(one.role), one.takeovers, tuple(one.alive), one.full, one.unanswered
            )
            for vm in vms
            if (one := newest.get(vm.number)) is not None
        }
        unreached = {vm for vm, host in host_of.items() if host and replies[host] is None}
        for cluster in clusters:
            ours = {vm: views[vm] for vm in cluster.vms if vm in views}
            before = self.last[cluster.name].takeovers if cluster.name in self.last else 0
            roles = roles_of(cluster, ours, unreached)
            self.last[cluster.name] = Condition(
                cluster,
                roles,
                {vm: host_of[vm] for vm in cluster.vms if vm in host_of},
                max([before, *(view.takeovers for view in ours.values())]),
                obstacle_of(roles, ours),
            )
        return [self.last[cluster.name] for cluster in clusters]

    async def _ask(self, host: str) -> pb.ReadMembersReply | None:
        try:
            call = self._hosts[host].ReadMembers
            return await call(pb.ReadMembersRequest(), timeout=self._core.interval_s)
        except grpc.aio.AioRpcError:
            return None

    def members(self) -> dict[tuple[str, str], int]:
        """Return the number of members by guest cluster and role."""
        return {
            (name, str(role)): list(condition.roles.values()).count(role)
            for name, condition in self.last.items()
            for role in (*Role, DOWN, UNKNOWN)
        }

    def without_writes(self) -> dict[tuple[str], int]:
        return {(name,): int(bool(condition.obstacle)) for name, condition in self.last.items()}

    def takeovers(self) -> dict[tuple[str], int]:
        return {(name,): condition.takeovers for name, condition in self.last.items()}
