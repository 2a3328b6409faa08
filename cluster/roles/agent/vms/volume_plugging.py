"""Volumes that are plugged into running VMs, and out of them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.membership import Membership
from cluster.roles.agent.vms.leases import LeaseRenewals
from cluster.roles.agent.vms.ledgers.build import Ledgers
from cluster.roles.agent.vms.starter import parse_vm_number
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import NOT_FROZEN, FreezeCause, VmCopy
from cluster.roles.agent.vms.volume_opening import VolumeOpener, WantedVm
from cluster.rpc.convert import volume_from_message
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.spec import VolumeSpec, indexed
from fusion.vms.states import VmState

log = Logger(__name__)

#: Longest time that a guest may take to write what it has for a volume, as a share of a lease.
CLOSING_SHARE = 0.25


#: States of guests whose volumes can change; a paused one must have written everything.
_CHANGEABLE = (VmState.RUNNING, VmState.PAUSED)


class VolumePlugger:
    """Gives running VMs exactly the volumes that the VRM has for them."""

    def __init__(
        self,
        *,
        host_group: HostGroup,
        copies: VmCopies,
        ledgers: Ledgers,
        opener: VolumeOpener,
        renewals: LeaseRenewals,
        membership: Membership,
        clock: Clock,
        lease_s: float,
    ) -> None:
        self._host_group = host_group
        self._copies = copies
        self._ledgers = ledgers
        self._opener = opener
        self._renewals = renewals
        self._membership = membership
        self._clock = clock
        self._lease_s = lease_s
        self._revisions = Counter[int]()  # by VM number

    def revision(self, vm: int) -> int:
        """Return a number that rises with each request about the volumes of a VM."""
        return self._revisions[vm]

    async def set_volumes(self, request: pb.SetVolumesRequest) -> VmState:
        """Return once the guest uses the volumes of ``request``, and writes to no others.

        Raises ``NotFound`` or ``Refused``; then the guest has the volumes that it had.
        """
        volumes = tuple(map(volume_from_message, request.volumes))
        if not volumes:
            raise InvalidInput("volumes: a VM's first volume can't be removed")
        copy = self._find(request)
        revision = self._revisions[copy.vm] = self._revisions[copy.vm] + 1
        until_s = await self._open(request, copy, volumes)
        await self._close(copy, volumes)
        command = request.command
        # The session may have ended meanwhile: then the VRM has given up this request.
        self._membership.accept_session(command.host, command.incarnation, command.session)
        if self._find(request) is not copy:
            raise Refused(f"{copy} was restarted in the meantime")
        if revision != self._revisions[copy.vm]:
            raise Refused(f"a newer request for the volumes of {copy} has arrived")
        self.apply(copy, volumes, until_s)
        log.info("volumes set", vm=str(copy), host=copy.host, volumes=len(volumes))
        return self._host_group.guest(copy.host, copy.vm)[0]

    def apply(
        self, copy: VmCopy, volumes: tuple[VolumeSpec, ...], until_s: Mapping[str, float] = {}
    ) -> None:
        """Let a guest see ``volumes`` at once; ``until_s`` has the leases on further arrays."""
        before = dict(indexed(copy.volumes))
        with self._host_group.change() as fleet:
            fleet.set_volumes(copy.host, copy.vm, volumes)
            self._copies.set_volumes(copy, volumes, until_s)
        for index, volume in indexed(volumes):
            had = before.get(index, volume)
            if had != volume and had.attachment == volume.attachment:
                self._ledgers.memories.resize(copy.host, copy.vm, index, volume)
        self._renewals.recheck()

    def _find(self, request: pb.SetVolumesRequest) -> VmCopy:
        """Return the copy that is meant, if its guest can change its volumes now."""
        host = request.command.host
        copy = self._copies.get(host, parse_vm_number(request.vm))
        if copy is None:
            raise NotFound(f"VM {request.vm} is not on host {host}; locate the VM first")
        if copy.epoch != request.epoch:
            raise Refused(f"{copy} is at epoch {copy.epoch} on host {host}, not {request.epoch}")
        state = self._host_group.state(host, copy.vm)
        if state not in _CHANGEABLE or copy.causes not in (NOT_FROZEN, FreezeCause.SPACE):
            raise Refused(
                f"{copy} is {state}; its volumes can only be changed while it is running or stopped"
            )
        return copy

    async def _open(
        self, request: pb.SetVolumesRequest, copy: VmCopy, volumes: Sequence[VolumeSpec]
    ) -> dict[str, float]:
        """Open the VM on the arrays that it does not use yet; return the ends of the leases."""
        fresh = tuple(volume for volume in volumes if volume.array not in copy.until_s)
        if not fresh:
            return {}
        command = request.command
        with self._host_group.change() as fleet:
            spec = replace(fleet.spec(copy.host, copy.vm), volumes=fresh)
        opened = await self._opener.open(
            copy.host, command.incarnation, [WantedVm(copy.vm, copy.epoch, spec)]
        )
        if copy.vm in opened.refused:
            raise Refused(f"the volumes of {copy} were not changed: {opened.refused[copy.vm]}")
        return opened.until_s[copy.vm]

    async def _close(self, copy: VmCopy, volumes: Sequence[VolumeSpec]) -> None:
        """Have the guest write what it has for the volumes that it is to lose."""
        kept = {index: volume.attachment for index, volume in indexed(volumes)}
        until_s = self._clock.now() + CLOSING_SHARE * self._lease_s
        for index, volume in indexed(copy.volumes):
            if kept.get(index) == volume.attachment:
                continue
            if not await self._ledgers.writer.close(copy.host, copy.vm, index, until_s):
                raise Refused(f"{copy} has entries that haven't been written to volume {index} yet")
