"""One boot of a member's guest on one host."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.notices import DatedNotices
from cluster.roles.agent.vms.ledgers.entry_limits import EntryLimits
from cluster.roles.agent.vms.ledgers.memories import ANSWERING
from cluster.roles.agent.vms.ledgers.memory import GuestSilent
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.v1.guest_clusters_pb2_grpc import ClusterMembersStub
from cluster.rpc.v1.shared_volumes_pb2_grpc import ArraySharedVolumesStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Stubs
from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.errors import NotFound
from fusion.spec import VolumeSpec, indexed
from fusion.vms.states import VmState


@dataclass(frozen=True, slots=True)
class MemberContext:
    """Parts of the agent that all members use. ``time_limit_s`` is that of calls to arrays."""

    host_group: HostGroup
    copies: VmCopies
    arrays: ArrayStubs
    shared: Stubs[ArraySharedVolumesStub]
    hosts: Stubs[ClusterMembersStub]
    limits: EntryLimits
    notices: DatedNotices
    background: Background
    clock: Clock
    time_limit_s: float


def cluster_volume(copy: VmCopy, cluster: GuestClusterSpec) -> tuple[int, VolumeSpec] | None:
    """Return the volume of ``cluster``, with its index, if it is attached to ``copy``."""
    for index, volume in indexed(copy.volumes):
        if volume.shared and volume.name == cluster.name:
            return index, volume
    return None


@dataclass(frozen=True, slots=True, eq=False)
class Guest:
    """Guest of a member, until it boots again, leaves its host or loses this attachment."""

    context: MemberContext
    cluster: GuestClusterSpec
    copy: VmCopy
    boot: int
    index: int
    attachment: int

    def volume(self) -> VolumeSpec:
        """Return the volume with its present size. Raises ``GuestSilent``."""
        found = cluster_volume(self.copy, self.cluster)
        if found is None or found[1].attachment != self.attachment:
            raise GuestSilent(f"{self.copy} no longer has volume {self.cluster.name}")
        return found[1]

    def state(self) -> VmState | None:
        """Return the state of its VM; ``None`` once this guest is gone."""
        copy, context = self.copy, self.context
        try:
            state, boot = context.host_group.guest(copy.host, copy.vm)
            self.volume()
        except NotFound, GuestSilent:
            return None
        present = boot == self.boot and state is not VmState.STOPPED and context.copies.has(copy)
        return state if present else None

    def works(self) -> bool:
        """Return whether it may send and answer at this instant."""
        return self.state() in ANSWERING and self.copy.answers(self.context.clock.now())

    def check_works(self) -> None:
        """Raise ``GuestSilent`` unless it works. Call it right before each message."""
        if not self.works():
            raise GuestSilent(f"the guest in {self.copy} is not working")

    async def check_may_answer(self) -> None:
        """Await the outcome of any hand-over; raise ``GuestSilent`` unless the guest works."""
        await self.context.copies.wait_until_decided(self.copy)
        self.check_works()

    def report(self, kind: str, predicate: str) -> None:
        """Have the VRM record an event about it."""
        self.context.notices.add_about_vm(kind, self.copy, predicate, severe=False)
