"""Answers of VMs to their clients, as gateways report them.

A *group* is a set of VMs that one of two sites serves, and the other keeps a copy of. The group's
*seat* at a site is the role of that site and a number, which rises with each change of site.

Each site has a *gateway*, which runs the clients of VMs and calls ``FollowGroups`` of both VRMs at
every heartbeat. When a reply has a higher number for a group, the gateway *follows* the group: it
directs the clients to that site. Its next requests report the new number, and the VMs that have not
answered yet. A recovery, the start of a group's VMs after a change of site, waits for the answers.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass
from typing import NamedTuple

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.sites.group_log import GroupLog, SiteGroup
from cluster.roles.vrm.sites.recovery_log import RecoveryLog
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog
from cluster.rpc.errors import unary
from cluster.rpc.v1 import recoveries_pb2 as pb
from cluster.rpc.v1.recoveries_pb2_grpc import RecoveriesServicer
from fusion.policy.sites import SiteRole

#: Heartbeats after which a gateway that does not report is not waited for.
FRESH = 4


class _Report(NamedTuple):
    """The last request of one gateway."""

    at_s: float
    #: Seat number up to which the gateway has followed each group, by the name of the group.
    followed: Mapping[str, int]
    #: Names of the VMs whose clients have followed them here, and have had no answer yet.
    unanswered: frozenset[str]


@dataclass(eq=False)
class ClientAnswers:
    """Finds out whether VMs answer. One without clients answers when its guest works."""

    core: Core

    def __post_init__(self) -> None:
        #: By whether the gateway is that of the other site.
        self._reports: dict[bool, _Report] = {}
        self._began_s = self.core.clock.now()

    def note(self, request: pb.FollowGroupsRequest) -> None:
        """Keep a gateway's report, in place of its previous one."""
        self._reports[request.elsewhere] = _Report(
            self.core.clock.now(), dict(request.followed), frozenset(request.unanswered)
        )

    def answers(self, vm: Vm, group: SiteGroup) -> bool:
        """Return whether a VM of ``group`` has answered its clients since this site serves it."""
        fresh_since_s = self.core.clock.now() - FRESH * self.core.interval_s
        if vm.lacks_boot_needs or not vm.works:
            return False
        has_vrm_restarted = self.core.generation > 1
        if has_vrm_restarted and self._began_s > fresh_since_s:
            return False  # reports are not stored, so gateways have yet to report again
        return not any(
            vm.name in report.unanswered or report.followed.get(group.name, 0) < group.seat.number
            for report in self._reports.values()
            if report.at_s >= fresh_since_s
        )


@dataclass(eq=False)
class RecoveriesService(RecoveriesServicer):
    """Answers operators and gateways."""

    core: Core
    _: KW_ONLY
    log: GroupLog
    recoveries: RecoveryLog
    answers: ClientAnswers
    snapshots: SnapshotLog

    @unary
    async def ListRecoveries(self, request: pb.ListRecoveriesRequest) -> pb.ListRecoveriesReply:
        found = [each for each in self.recoveries if request.group in ("", each.group)]
        return pb.ListRecoveriesReply(recoveries=found, now_s=self.core.clock.now())

    @unary
    async def FollowGroups(self, request: pb.FollowGroupsRequest) -> pb.FollowGroupsReply:
        """Note a gateway's report, and return the groups that this site serves.

        The reply also lists the restores to snapshots of the VMs of all groups, served or not. The
        gateway stores these, so that it still has them after a loss of this site.
        """
        self.answers.note(request)
        reply = pb.FollowGroupsReply()
        for group in self.log:
            if group.seat.role is SiteRole.SERVING:
                reply.groups.add(name=group.name, number=group.seat.number, vms=group.settings.vms)
            for vm in self.log.vms(group):
                for taken_after_s, epoch, vm_number in self.snapshots.restores(vm.number):
                    # The greatest age of the snapshot: the gateway has another clock.
                    age_s = self.core.clock.now() - taken_after_s
                    reply.restores.add(vm=vm.name, vm_number=vm_number, epoch=epoch, age_s=age_s)
        return reply
