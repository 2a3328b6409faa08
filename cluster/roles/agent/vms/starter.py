"""Start of VMs on hosts: first their volumes are opened, then their domains are made."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.membership import Membership
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.vms.leases import LeaseRenewals
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.roles.agent.vms.volume_opening import HostVms, OpenedVolumes, VolumeOpener, WantedVm
from cluster.rpc.convert import vm_from_message
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.rpc.v1 import common_pb2
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from fusion.base.reasons import obstacle_of
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.fleet.fleet import Fleet
from fusion.spec import VmSpec
from fusion.vms.rules import check, violations
from fusion.vms.states import vm_number

log = Logger(__name__)


class _Start(NamedTuple):
    """Request to a host, with its VMs as far as they are valid."""

    command: pb.Command
    domains: Sequence[tuple[pb.Domain, WantedVm | FusionError]]

    @property
    def wanted(self) -> list[WantedVm]:
        return [one for _, one in self.domains if isinstance(one, WantedVm)]


class DomainStarter:
    """Carries out ``StartVms``; each VM starts or is refused independently."""

    def __init__(
        self,
        *,
        host_group: HostGroup,
        copies: VmCopies,
        opener: VolumeOpener,
        renewals: LeaseRenewals,
        membership: Membership,
        switches: HostSwitches,
        clock: Clock,
    ) -> None:
        self._host_group = host_group
        self._copies = copies
        self._opener = opener
        self._renewals = renewals
        self._membership = membership
        self._switches = switches
        self._clock = clock

    async def start(
        self, requests: Sequence[pb.StartVmsRequest]
    ) -> list[pb.StartVmsReply | FusionError | None]:
        """Open volumes, then make domains; return the outcome for each host.

        ``None`` stands for one of several hosts on which nothing was started: it lost its power, or
        an array answered only others.
        """
        starts = [
            _Start(one.command, [(domain, _parse_domain(domain)) for domain in one.domains])
            for one in requests
        ]
        opened = await self._open(starts)
        outcomes: list[pb.StartVmsReply | FusionError | None] = []
        with self._host_group.change() as fleet:
            for start, volumes in zip(starts, opened, strict=True):
                if isinstance(volumes, OpenedVolumes):
                    outcomes.append(self._make_domains(fleet, start, volumes))
                else:
                    outcomes.append(volumes)
        ends_s = [
            end_s
            for volumes in opened
            if isinstance(volumes, OpenedVolumes)
            for leases in volumes.until_s.values()
            for end_s in leases.values()
        ]
        self._renewals.recheck(min(ends_s, default=math.inf))
        return outcomes

    async def _open(self, starts: Sequence[_Start]) -> list[OpenedVolumes | FusionError | None]:
        """Open the volumes of all VMs, and discard copies of earlier epochs.

        Without arrays there is nothing to open, and running copies are left alone.
        """
        if self._opener.needed:
            for start in starts:
                for one in start.wanted:
                    copy = self._copies.get(start.command.host, one.vm)
                    if copy is not None and copy.epoch < one.epoch:
                        self._copies.discard([copy], "the VM is being started again")
        hosts = [HostVms(one.command.host, one.command.incarnation, one.wanted) for one in starts]
        opened = await self._opener.open_together(hosts)
        if not self._opener.needed:
            return [*opened]
        return [
            self._still_valid(start.command, volumes)
            for start, volumes in zip(starts, opened, strict=True)
        ]

    def _still_valid(
        self, command: pb.Command, opened: OpenedVolumes | None
    ) -> OpenedVolumes | FusionError | None:
        """Return ``opened`` unless the request became void while the volumes were opened."""
        if self._host_group.incarnation(command.host) != command.incarnation:
            return None
        try:
            self._membership.accept_session(command.host, command.incarnation, command.session)
        except Refused as refusal:
            return refusal
        return opened

    def _make_domains(self, fleet: Fleet, start: _Start, opened: OpenedVolumes) -> pb.StartVmsReply:
        host, reply = start.command.host, pb.StartVmsReply()
        for domain, one in start.domains:
            try:
                if isinstance(one, FusionError):
                    raise one
                if one.vm in opened.refused:
                    raise Refused(opened.refused[one.vm])
                self._make_domain(fleet, host, one, domain, opened.until_s[one.vm])
                self._switches.attach(host, one.vm, one.spec.name, domain.ports)
            except FusionError as refusal:
                silent = opened.silent.get(one.vm) if isinstance(one, WantedVm) else None
                reply.refusals.add(
                    vm=domain.vm,
                    reason=str(refusal),
                    silent_array=silent,
                    obstacle=obstacle_of(refusal),
                )
                log.warning(
                    "VM start refused",
                    host=host,
                    vm=domain.vm,
                    name=domain.spec.name,
                    reason=str(refusal),
                )
        return reply

    def _make_domain(
        self, fleet: Fleet, host: str, one: WantedVm, domain: pb.Domain, until_s: dict[str, float]
    ) -> None:
        copy = VmCopy(host, one.vm, one.spec.name, one.epoch, one.spec.volumes, until_s=until_s)
        if not copy.leased(now_s := self._clock.now()):
            arrays = " and ".join(copy.ended(now_s))
            raise Refused(f"{copy} can't start: its lease on {arrays} expired first")
        fleet.start(host, one.vm, one.spec, domain.seed, skips_boot=domain.skips_boot)
        self._copies.add(copy)


def _parse_domain(domain: pb.Domain) -> WantedVm | FusionError:
    try:
        return WantedVm(
            parse_vm_number(domain.vm), domain.epoch, parse_vm_spec(domain.vm, domain.spec)
        )
    except FusionError as error:
        return error


def parse_vm_number(vm: str) -> int:
    """Return the number in a VM's identity. Raises ``InvalidInput``."""
    try:
        return vm_number(vm)
    except ValueError as error:
        raise InvalidInput(f"vm: {error}") from error


def parse_vm_spec(vm: str, message: common_pb2.VmSpec) -> VmSpec:
    """Return the specification of ``vm``, checked before the model computes with it.

    Raises ``InvalidInput``.
    """
    try:
        spec = vm_from_message(message)
    except ValueError as error:
        raise InvalidInput(f"spec of VM {vm}: {error}") from error
    check(vm, violations(spec))
    return spec
