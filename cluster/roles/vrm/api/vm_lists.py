"""Lists of VMs for operators. Clients that repeat a query get only what has changed."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import count, zip_longest
from typing import Any, NamedTuple

from cluster.roles.vrm import messages
from cluster.roles.vrm.api.shared_memory import SharedMemoryClient
from cluster.roles.vrm.clones.template_log import TemplateLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.build import Networks
from cluster.roles.vrm.networks.shown_ports import Places, port_message
from cluster.rpc.v1 import vrm_pb2
from fusion.networks.switching.ports import Port
from fusion.vms.states import vm_number

#: VMs of a long answer that are added before other requests and heartbeats get a turn.
CHUNK = 250
#: VMs in all lists that are kept. One takes about 300 bytes.
MOST_VMS = 40_000


class Shown(NamedTuple):
    """All that an answer is made of, except for the use of processors and disks."""

    head: bytes  # the answer without VMs
    vms: list[tuple[Any, ...]]  # see ``messages.shown_vms``; the number comes first
    ports: list[tuple[Port, ...]]  # of each VM
    places: Places
    definitions: list[int | None]  # their revisions; none if they are not asked for

    def by_number(self) -> dict[int, tuple[Any, ...]]:
        """Return what is shown of each VM."""
        return {
            vm[0]: (vm, ports, [self.places[port.group] for port in ports], definition)
            for vm, ports, definition in zip_longest(self.vms, self.ports, self.definitions)
        }


@dataclass(slots=True)
class _KeptList:
    """The last answer to a query.

    ``changed`` has the revision in which each VM was changed or added last. ``name`` differs from
    those of all other lists, also in other runs of the VRM.
    """

    name: str
    shown: Shown
    changed: dict[int, int]
    revision: int = 1

    def update(self, shown: Shown) -> None:
        """Begin a revision unless all is as before."""
        if shown == self.shown:
            return
        self.revision += 1
        before = self.shown.by_number()
        self.changed = {
            number: self.changed[number] if before.get(number) == vm else self.revision
            for number, vm in shown.by_number().items()
        }
        self.shown = shown

    def revision_in(self, written: str) -> int:
        """Return the revision that a client has; 0 if it is not one of this list."""
        name, _, revision = written.rpartition(".")
        return int(revision) if name == self.name and revision.isdecimal() else 0


@dataclass(eq=False)
class VmLists:
    """Answers to ``ListVms``.

    Answers are made of ``Shown`` alone, which is compared at each query. So whatever a list shows,
    a change of it reaches clients, and no place that changes VMs has to report it.
    """

    core: Core
    networks: Networks
    templates: TemplateLog
    shared_memory: SharedMemoryClient

    def __post_init__(self) -> None:
        # The instant differs even if a crash lost the last generation.
        self._run = f"{self.core.generation}.{self.core.clock.now()!r}"
        self._numbers = count(1)
        self._kept: dict[bytes, _KeptList] = {}  # by query, the latest last

    async def read(self, query: vrm_pb2.ListVmsQuery) -> vrm_pb2.ListVmsAnswer:
        vms = self._selected(query)
        answer = vrm_pb2.ListVmsAnswer(total=len(vms))
        vms = vms[query.offset : query.offset + query.limit if query.limit else None]
        if query.ports:
            answer.templates = len(self.templates)
            answer.switched = self.networks.shown_ports is not None
        if query.HasField("revision") and not query.shared_memory:
            await self._add_changes(answer, query, vms)
            return answer
        await self.add_all(answer, vms, use=not query.without_use)
        if query.definitions:
            self._add_definitions(answer.vms)
        if query.ports:
            _add_ports(answer, self._shown(b"", vms, query), range(len(vms)))
        if query.shared_memory:
            await self.shared_memory.add_to_vms(answer.vms)
        return answer

    async def add_all(
        self, answer: vrm_pb2.Status | vrm_pb2.ListVmsAnswer, vms: list[Vm], *, use: bool = True
    ) -> None:
        """Add ``vms`` to ``answer``, with their ``use`` of processors and disks."""
        for first in range(0, len(vms), CHUNK):
            if first:
                await self.core.clock.sleep(0)
            some = vms[first : first + CHUNK]
            messages.add_vms(answer, messages.shown_vms(self.core, some))
            if use:
                messages.add_use(answer.vms[first:], messages.vm_use(self.core.inventory, some))

    def _selected(self, query: vrm_pb2.ListVmsQuery) -> list[Vm]:
        inventory = self.core.inventory
        if query.vms:
            vms = [inventory.vm(name) for name in query.vms]
        elif query.cluster:
            vms = inventory.vms_of(query.cluster)
        elif query.host:
            vms = inventory.vms_on(inventory.host(query.host))
        else:
            vms = list(inventory.vms.values())
        if query.cluster:
            cluster = inventory.cluster(query.cluster).name
            vms = [vm for vm in vms if vm.spec.cluster == cluster]
        if query.host:
            host = inventory.host(query.host)
            vms = [vm for vm in vms if vm.host is host]
        if query.last_hosts:
            last_hosts = {inventory.host(name).name for name in query.last_hosts}
            vms = [vm for vm in vms if vm.host is None and vm.last_host in last_hosts]
        if label := query.without_label:
            vms = [vm for vm in vms if not vm.spec.labels or label not in dict(vm.spec.labels)]
        return vms

    def _shown(self, head: bytes, vms: list[Vm], query: vrm_pb2.ListVmsQuery) -> Shown:
        shown, revision = (
            messages.shown_vms(self.core, vms),
            self.core.inventory.definitions.revision,
        )
        definitions = [revision(vm.number) for vm in vms] if query.definitions else []
        if not query.ports or self.networks.shown_ports is None:
            return Shown(head, shown, [()] * len(vms), {}, definitions)
        return Shown(head, shown, *self.networks.shown_ports.of(vms), definitions)

    def _add_definitions(self, vms: Iterable[vrm_pb2.Vm]) -> None:
        for vm in vms:
            vm.definition = self.core.inventory.definitions.text(vm_number(vm.id))

    async def _add_changes(
        self, answer: vrm_pb2.ListVmsAnswer, query: vrm_pb2.ListVmsQuery, vms: list[Vm]
    ) -> None:
        """Add the ``vms`` that are not as in the revision that the client has, and all use."""
        shown = self._shown(answer.SerializeToString(), vms, query)
        if not query.without_use:
            answer.use.CopyFrom(vrm_pb2.VmUse(**messages.vm_use(self.core.inventory, vms)))
        kept = self._kept_list(query, shown)
        answer.revision = f"{kept.name}.{kept.revision}"
        if answer.revision == query.revision:
            return
        known = kept.revision_in(query.revision)
        numbers = [vm[0] for vm in shown.vms]
        if known:
            answer.vm_number.extend(numbers)
        changed = kept.changed
        rows = [row for row, number in enumerate(numbers) if changed[number] > known]
        for first in range(0, len(rows), CHUNK):
            if first:
                await self.core.clock.sleep(0)
            some = rows[first : first + CHUNK]
            messages.add_vms(answer, (shown.vms[row] for row in some))
            if query.definitions:
                self._add_definitions(answer.vms[first:])
            _add_ports(answer, shown, some)

    def _kept_list(self, query: vrm_pb2.ListVmsQuery, shown: Shown) -> _KeptList:
        """Return the list of ``query``, brought up to date."""
        plain = vrm_pb2.ListVmsQuery()
        plain.CopyFrom(query)
        plain.ClearField("revision")
        key = plain.SerializeToString()
        kept = self._kept.pop(key, None)
        if kept is None:
            name = f"{self._run}.{next(self._numbers)}"
            kept = _KeptList(name, shown, dict.fromkeys(shown.by_number(), 1))
        else:
            kept.update(shown)
        self._kept[key] = kept
        while len(self._kept) > 1 and self._kept_vms() > MOST_VMS:
            del self._kept[next(iter(self._kept))]
        return kept

    def _kept_vms(self) -> int:
        return sum(len(kept.shown.vms) for kept in self._kept.values())


def _add_ports(answer: vrm_pb2.ListVmsAnswer, shown: Shown, rows: Iterable[int]) -> None:
    answer.ports.extend(
        port_message(port, shown.vms[row][0], shown.places)
        for row in rows
        for port in shown.ports[row]
    )
