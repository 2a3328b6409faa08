"""Members of guest clusters on the hosts of a process, and their gRPC service."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.roles.agent.guest_clusters.guest import Guest, MemberContext, cluster_volume
from cluster.roles.agent.guest_clusters.member import Member
from cluster.roles.agent.host.schedule import Signal
from cluster.roles.agent.vms.ledgers.memory import GuestSilent, volume_named
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.rpc.errors import unary
from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1.guest_clusters_pb2_grpc import ClusterMembersServicer
from fusion.availability.guest_clusters.roles import Ticket
from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.errors import InvalidInput, NotFound
from fusion.fleet.view import FleetView
from fusion.vms.states import vm_id


class Members(ClusterMembersServicer):
    """Starts the cluster software in each guest of a member that has the shared volume."""

    def __init__(self, clusters: Sequence[GuestClusterSpec], context: MemberContext) -> None:
        self._context = context
        self._cluster_of = {vm: cluster for cluster in clusters for vm in cluster.vms}
        self._members: dict[VmCopy, Member] = {}
        self._changed = Signal()
        context.host_group.viewed.follow(self._note_view)

    async def keep_following(self) -> None:
        """Follow the states and volumes of VMs until cancelled."""
        version = None
        while True:
            await self._changed.wait()
            before, version = version, self._context.copies.version()
            if version is before:
                continue
            for member in self._members.values():
                member.changed.set()
            ours = (one for one in self._context.copies.active() if one.name in self._cluster_of)
            found = {copy: self._member(copy) for copy in ours}
            self._members = {copy: member for copy, member in found.items() if member is not None}

    def _note_view(self, _: FleetView) -> None:
        self._changed.set()

    def working(self) -> list[Member]:
        """Return the members whose guests work."""
        return [member for member in self._members.values() if member.guest.works()]

    def serving(self, vm: int, volume: str) -> Member | None:
        """Return VM number ``vm`` as a member, if ``volume`` names that of its guest cluster.

        Raises ``GuestSilent`` if it lacks that volume, and ``Refused`` if it lacks another one.
        """
        copy = self._context.copies.newest(vm)
        cluster = None if copy is None else self._cluster_of.get(copy.name)
        if copy is None or cluster is None:
            return None
        if volume != cluster.name and volume_named(copy, volume)[1].name != cluster.name:
            return None
        return self._of_vm(vm)

    # Migration and hibernation

    def pack(self, copy: VmCopy) -> bytes:
        """Return the memory of a member; empty for other VMs."""
        member = self._members.get(copy)
        return b"" if member is None or member.guest.state() is None else member.packed()

    def restore(self, copy: VmCopy, packed: bytes) -> None:
        """Continue a member that has arrived. Raises ``InvalidInput`` if its memory is damaged."""
        member = self._member(copy)
        try:
            if member is not None:
                member.restore(packed)
        except (ValueError, TypeError, AttributeError) as damage:
            raise InvalidInput(f"the memory received with {copy} is damaged: {damage!r}") from None

    # The service

    @unary
    async def ReadMembers(self, request: pb.ReadMembersRequest) -> pb.ReadMembersReply:
        reply = pb.ReadMembersReply()
        for member in self._members.values():
            copy = member.guest.copy
            is_moving = copy.changes_owner and member.guest.state() is not None
            awaits_space = copy.causes is FreezeCause.SPACE and member.guest.state() is not None
            if member.guest.works() or is_moving or awaits_space:
                reply.members.add(
                    vm_number=copy.vm,
                    epoch=copy.epoch,
                    role=member.role,
                    takeovers=member.takeovers,
                    alive=member.alive(),
                    full=member.full or awaits_space,
                    unanswered=member.unanswered,
                )
        return reply

    @unary
    async def TakeOver(self, request: pb.TakeOverMemberRequest) -> pb.TakeOverMemberReply:
        await self._of_vm(request.vm_number).take_over(request.takeovers)
        return pb.TakeOverMemberReply()

    @unary
    async def RequestTurn(self, request: pb.TurnRequest) -> pb.TurnReply:
        member = self._of_vm(request.vm_number)
        await member.guest.check_may_answer()
        if not request.asker:
            return pb.TurnReply()
        return pb.TurnReply(granted=await member.grant_turn(Ticket(request.offset, request.asker)))

    def _of_vm(self, vm: int) -> Member:
        copy = self._context.copies.newest(vm)
        member = None if copy is None else self._member(copy)
        if member is None:
            raise GuestSilent(f"VM {vm_id(vm)} is not running here with a guest cluster volume")
        return member

    def _member(self, copy: VmCopy) -> Member | None:
        """Return the cluster software of the present guest of ``copy``; start it if need be."""
        member = self._members.get(copy)
        if member is not None and member.guest.state() is not None:
            return member
        cluster = self._cluster_of.get(copy.name)
        found = None if cluster is None else cluster_volume(copy, cluster)
        if cluster is None or found is None:
            return None
        context = self._context
        try:
            _, boot = context.host_group.guest(copy.host, copy.vm)
        except NotFound:
            return None
        index, volume = found
        guest = Guest(context, cluster, copy, boot, index, volume.attachment)
        if guest.state() is None:
            return None
        member = self._members[copy] = Member(guest)
        context.background.keep_running(
            "running a guest cluster member", member.run, host=copy.host
        )
        return member
