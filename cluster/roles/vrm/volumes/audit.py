"""Audit on request: the stored volumes, compared with those of all arrays and hosts at once."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import NamedTuple

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.volumes.audit_clients import ArrayContent, AuditArrays, AuditHosts, HostCopy
from cluster.roles.vrm.volumes.corrections import differences, stayed, steady
from cluster.roles.vrm.volumes.swap_files import VmSwapFiles
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeLog, VolumeState
from cluster.rpc.errors import unary
from cluster.rpc.v1 import volume_audit_pb2 as pb
from cluster.rpc.v1.volume_audit_pb2_grpc import VolumeAuditServicer
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError
from fusion.hosts.states import HostState
from fusion.spec import VolumeSpec
from fusion.storage.attached_volumes import id_of
from fusion.storage.volume_audit import Difference, Placed, of_swap_files, on_array
from fusion.vms.states import vm_id


class _Compared(NamedTuple):
    """VMs by number, and volumes without a VM, of which nothing changed during the questions."""

    vms: Mapping[int, Vm]
    free: Mapping[VolumeId, VolumeSpec]
    busy: frozenset[VolumeId]  # volumes about which an order is under way


@dataclass(eq=False)
class VolumeAudit(VolumeAuditServicer):
    """Reports differences, and leaves out what changes; ``VolumeCorrections`` restores hosts."""

    core: Core
    _: KW_ONLY
    log: VolumeLog
    hosts: AuditHosts
    arrays: AuditArrays
    array_names: Sequence[str]
    swap_files: VmSwapFiles | None

    @unary
    async def AuditVolumes(self, request: pb.AuditVolumesQuery) -> pb.AuditVolumesAnswer:
        inventory, answer = self.core.inventory, pb.AuditVolumesAnswer()
        states = {vm: steady(self.core, vm) for vm in inventory.vms.values()}
        free, busy = self._free_volumes(), self._busy_volumes()
        swapping = self._changing_swap_files(states)
        hosts = [host for host in inventory.present_hosts if host.state not in _OFF]
        copies, contents = await asyncio.gather(
            _ask({host.name: self.hosts.copies(host) for host in hosts}, answer),
            _ask({name: self.arrays.content(name) for name in self.array_names}, answer),
        )
        busy |= self._busy_volumes()
        compared = _Compared(
            {vm.number: vm for vm, state in states.items() if stayed(self.core, vm, state)},
            {
                volume_id: spec
                for volume_id, spec in self._free_volumes().items()
                if free.get(volume_id) is spec and volume_id not in busy
            },
            busy,
        )
        for host in hosts:
            if host.name in copies:
                self._add(answer, host.name, self._on_host(host, copies[host.name], compared))
        swapping |= self._changing_swap_files(states)
        for name, content in contents.items():
            self._add(answer, name, _on_array(name, content, compared))
            self._add(answer, name, self._of_swap_files(name, content, compared, swapping))
        self._sum_up(answer, compared)
        answer.hosts, answer.arrays = len(copies), len(contents)
        return answer

    def _free_volumes(self) -> dict[VolumeId, VolumeSpec]:
        attached = {each.id for each in self.log.all() if each.state is not VolumeState.FREE}
        return {each.id: each.spec for each in self.log.loose() if each.id not in attached}

    def _busy_volumes(self) -> frozenset[VolumeId]:
        named = (VolumeId.parse(task.entity) for task in self.core.tasks.under_way())
        moving = (each.id for each in self.log.loose() if each.state not in _AT_REST)
        return frozenset((*filter(None, named), *moving))

    def _changing_swap_files(self, vms: Iterable[Vm]) -> set[int]:
        files = self.swap_files
        return {vm.number for vm in vms if files.is_changing(vm.number)} if files else set()

    def _on_host(
        self, host: Host, copies: Mapping[int, HostCopy], compared: _Compared
    ) -> Iterator[Difference]:
        for vm in self.core.inventory.vms_on(host):
            if vm.number in compared.vms:
                yield from differences(vm, copies.get(vm.number))

    def _of_swap_files(
        self, array: str, content: ArrayContent, compared: _Compared, changing: set[int]
    ) -> Iterator[Difference]:
        if self.swap_files is None:
            return
        stored = {
            number: file
            for number, vm in compared.vms.items()
            if (file := self.swap_files.wanted(vm)) and vm.spec.arrays[0] == array
            if vm.host is not None or number in content.swap_files
        }
        for found in of_swap_files(stored, content.swap_files):
            number = found.vm_number
            leaked = number not in self.core.inventory.vms
            if (number in compared.vms or leaked) and number not in changing:
                yield found

    def _add(self, answer: pb.AuditVolumesAnswer, party: str, found: Iterable[Difference]) -> None:
        for number, volume, aspect, stored, there in found:
            vm = self.core.inventory.vms.get(number)
            answer.differences.add(
                party=party,
                vm=vm.name if vm is not None else vm_id(number) if number else "",
                volume="" if volume is None else str(volume),
                aspect=aspect,
                stored=stored,
                found=there,
            )

    def _sum_up(self, answer: pb.AuditVolumesAnswer, compared: _Compared) -> None:
        vms = self.core.inventory.vms.values()
        answer.changing.extend(vm.name for vm in vms if vm.number not in compared.vms)
        for volume in self.log.all():
            if _is_compared(volume, compared):
                answer.volumes += 1
            elif volume.vm is None or volume.vm.number in compared.vms:
                answer.changing.append(volume.entity[1])


_OFF = (HostState.POWERED_OFF, HostState.BOOTING)
_AT_REST = (VolumeState.FREE, VolumeState.ATTACHED)


async def _ask[T](
    questions: Mapping[str, Awaitable[T]], answer: pb.AuditVolumesAnswer
) -> dict[str, T]:
    """Return the answers by party, and add those that give none to ``answer``."""

    async def ask(question: Awaitable[T]) -> T | FusionError:
        try:
            return await question
        except FusionError as failure:
            return failure

    found: dict[str, T] = {}
    outcomes = await asyncio.gather(*map(ask, questions.values()))
    for party, outcome in zip(questions, outcomes, strict=True):
        if isinstance(outcome, FusionError):
            answer.silent.add(party=party, reason=str(outcome))
        else:
            found[party] = outcome
    return found


def _is_compared(volume: FoundVolume, compared: _Compared) -> bool:
    if volume.id in compared.busy:
        return False
    return volume.id in compared.free or any(vm.number in compared.vms for vm in volume.vms)


def _on_array(array: str, content: ArrayContent, compared: _Compared) -> Iterator[Difference]:
    """Yield the differences on an array. It may also have volumes that wait for their deletion."""
    stored = [
        Placed(id_of(number, index, each), number, index, each.attachment, *_extent(each))
        for number, vm in compared.vms.items()
        for index, each in vm.spec.indexed_volumes()
        if each.array == array
    ]
    stored += [
        Placed(volume_id, 0, 0, 0, *_extent(each))
        for volume_id, each in compared.free.items()
        if each.array == array
    ]
    for found in on_array(stored, content.volumes):
        ours = found.vm_number in compared.vms or found.volume in compared.free
        if ours and found.volume not in compared.busy:
            yield found


def _extent(volume: VolumeSpec) -> tuple[int, str]:
    return volume.size_bytes, volume.datastore
