"""Records of fault-tolerant pairs: both hosts of protected VMs, and epochs reserved for them."""

from __future__ import annotations

import math
from collections import deque
from dataclasses import dataclass, field
from typing import NamedTuple

from cluster.roles.vrm.inventory.history import host_form
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.table import ColumnCodec, Table
from cluster.rpc.v1 import agent_pb2
from cluster.runtime.interruption import Interruption
from fusion.availability.fault_tolerance.primary import Epochs
from fusion.errors import FusionError
from fusion.spec import VmSpec
from fusion.vms.states import ON_HOST, VmState

#: Changes that are kept of each VM.
MOST_CHANGES = 100

#: Fields that are stored; the others are of one run of the VRM.
_STORED = (
    *("vm", "number", "primary", "primary_incarnation", "standby", "standby_incarnation"),
    *("epochs", "epoch_lost", "takeovers", "under_way", "down_s"),
)
_DOWN_SINCE = ColumnCodec(
    ["down_s"],
    lambda down_s: (down_s if down_s < math.inf else None,),
    lambda stored: math.inf if stored is None else stored,
)


class PairHasBegun(FusionError):
    """A standby has the VM, although the primary has not answered the request for their pair."""


class ProtectionChange(NamedTuple):
    """Change of the protection of a VM: protected, changing (a standby takes over), or neither."""

    phase: agent_pb2.PairPhase.ValueType
    at_s: float


@dataclass(slots=True, eq=False)
class Pair:
    """Protection of a VM, which lasts through several pairs.

    While a pair is ``under_way``, its hosts and the VM's home array decide on the owner, and
    ``vm.pair`` refers to it. Its standby has the resources of ``reserved``.
    """

    vm: Vm
    since_s: float = 0.0  # instant of the last change of ``phase``
    number: int = 0
    primary: Host | None = None
    primary_incarnation: int = 0
    standby: Host | None = None
    standby_incarnation: int = 0
    epochs: Epochs = Epochs(0, 0, 0, 0)  # noqa: RUF009 (a frozen fact)
    epoch_lost: int = 0  # of the VM if neither host has it any longer
    takeovers: int = 0
    under_way: bool = False
    named: Host | None = None  # standby that the operator wants
    former: Host | None = None  # standby before a resume, or in the datacenter of a forecast
    left: Host | None = None  # from which a standby has taken the VM last, and when
    left_s: float = -math.inf
    left_paused_s: float | None = None  # pause of the guest then, if the standby reported it
    suspect: Host | None = None  # the same, while it may be dead
    doubted: bool = False  # a report hinted at another owner
    last_held_s: float = math.inf  # when the primary last reported the VM, if it now lacks it
    down_s: float = math.inf  # since when the VM runs nowhere, if the outcome takes long
    stranded_s: float = math.inf  # since when ``storage_fault: restart`` applies to the standby
    beginning: Interruption = field(default_factory=Interruption)  # of the request to the primary
    failed: dict[Host, None] = field(default_factory=dict)  # standbys since the last success
    backs_off: bool = False  # it waits before the next attempt, since a standby has failed
    phase: agent_pb2.PairPhase.ValueType = agent_pb2.PAIR_PHASE_UNSPECIFIED
    reason: str = ""  # why the VM is not protected
    figures: agent_pb2.PairFigures = field(default_factory=agent_pb2.PairFigures)
    reserved: VmSpec | None = None
    takeover: agent_pb2.PairTakeover | None = None  # that ended the last pair
    changes: deque[ProtectionChange] = field(default_factory=lambda: deque(maxlen=MOST_CHANGES))
    changed: Broadcast = field(default_factory=Broadcast)

    @property
    def id(self) -> str:
        """Its name in requests to agents."""
        return f"p-{self.number}"

    @property
    def is_alone(self) -> bool:
        """Whether the primary has dropped its standby, and can't yet report the pair's end."""
        return self.under_way and bool(self.reason)

    @property
    def undecided(self) -> bool:
        """Return whether the primary has lost the VM, and its standby may continue it."""
        lost = self.primary is not None and self.primary.has_lost(self.primary_incarnation)
        return lost or (self.down_s < math.inf and self.vm.state is VmState.UNKNOWN)

    def history(self) -> list[ProtectionChange]:
        """Return the ``changes``, and a takeover that is under way, since it may never end."""
        changes = list(self.changes)
        is_down = self.under_way and self.down_s < math.inf
        if is_down and changes and changes[-1].phase == agent_pb2.PAIR_PHASE_PROTECTED:
            changes.append(
                ProtectionChange(agent_pb2.PAIR_PHASE_CHANGING, self._unprotected_s(math.inf))
            )
        return changes

    def _unprotected_s(self, now_s: float) -> float:
        """Return the end of the present protection, which is ``now_s`` unless the VM is down."""
        return min(now_s, max(self.down_s, self.changes[-1].at_s)) if self.changes else now_s

    def note_change(self, phase: agent_pb2.PairPhase.ValueType, now_s: float) -> None:
        """Note whether the VM is protected. While it is not decided which host has it, it is."""
        changes, unprotected = self.changes, agent_pb2.PAIR_PHASE_UNSPECIFIED
        before = changes[-1].phase if changes else None
        takeover, self.takeover = self.takeover, None
        if phase == agent_pb2.PAIR_PHASE_CHANGING:
            return
        if takeover is not None:
            until_s = now_s - takeover.ago_s
            changes.append(
                ProtectionChange(agent_pb2.PAIR_PHASE_CHANGING, until_s - takeover.lasted_s)
            )
            changes.append(ProtectionChange(unprotected, until_s))
        elif phase == agent_pb2.PAIR_PHASE_PROTECTED != before:
            changes.append(ProtectionChange(phase, now_s))
        elif phase != agent_pb2.PAIR_PHASE_PROTECTED and before != unprotected:
            changes.append(ProtectionChange(unprotected, self._unprotected_s(now_s)))

    def decides(self, host: Host, state: VmState, seen_s: float) -> bool:
        """Return whether a report of the VM on ``host`` hints at another owner.

        Then the report is ignored, and the home array is asked. ``seen_s`` is the instant of the
        report before, and negative if there was none.
        """
        arrived = host is self.standby and state in ON_HOST
        gone = host is self.primary and state is VmState.STOPPED and self.vm.operation is None
        if arrived:
            self.beginning.interrupt(PairHasBegun(f"host {host.name} has the VM"))
        if gone and seen_s >= 0:
            self.last_held_s = min(self.last_held_s, seen_s)
        if arrived or gone:
            self.doubted = True
            self.changed.notify()
        return arrived or gone


class PairLog:
    """All protected VMs, by number."""

    def __init__(self, store: VrmStore, inventory: Inventory) -> None:
        self._store = store
        self._inventory = inventory
        self._pairs: dict[int, Pair] = {}
        #: Grows with every change of a phase, a reason or the set of protected VMs.
        self.changes = 0
        forms = {
            "vm": ColumnCodec(["vm_number"], lambda vm: (vm.number,), inventory.vms.__getitem__),
            "primary": host_form(inventory, "primary_host"),
            "standby": host_form(inventory, "standby"),
            "epochs": ColumnCodec([f"epoch_{each}" for each in Epochs._fields], tuple, Epochs),
            "down_s": _DOWN_SINCE,
        }
        self._table = Table(store, "pairs", Pair, _STORED, forms)
        of_present_vms = "WHERE vm_number IN (SELECT number FROM vms) ORDER BY vm_number"
        for pair in self._table.read(of_present_vms):
            self._pairs[pair.vm.number] = pair
            self.changes += 1
            if pair.under_way and pair.standby is not None:
                self._activate(pair, pair.standby)

    def all(self) -> list[Pair]:
        return list(self._pairs.values())

    def of(self, vm: Vm) -> Pair | None:
        """Return the record of ``vm``, if it is protected."""
        return self._pairs.get(vm.number)

    def add(self, vm: Vm, now_s: float) -> Pair:
        """Return the record of a VM that is to be protected, a new one if there is none."""
        pair = self._pairs.get(vm.number)
        if pair is None:
            pair = self._pairs[vm.number] = Pair(vm, now_s)
            self.changes += 1
            self._table.put(pair)
        return pair

    def begin(self, pair: Pair, standby: Host) -> None:
        """Reserve the epochs of a new pair and the resources of its ``standby``, durably."""
        vm, host = pair.vm, pair.vm.host
        assert host is not None, "only VMs on hosts can be protected"
        with self._store.transaction():
            first = self._inventory.epochs.reserve(vm, 4)
            pair.number = self._store.raise_counter("pair")
            pair.primary, pair.primary_incarnation = host, host.incarnation
            pair.standby, pair.standby_incarnation = standby, standby.incarnation
            pair.epochs = Epochs(vm.epoch, first, first + 1, first + 2)
            pair.epoch_lost = first + 3
            pair.under_way = True
            pair.last_held_s = pair.down_s = pair.stranded_s = math.inf
            self._table.put(pair)
        pair.beginning = Interruption()
        self._activate(pair, standby)

    def end(self, pair: Pair, *, taken_over: bool = False) -> None:
        """Record that the hosts of ``pair`` no longer decide on the owner of its VM."""
        standby, pair.vm.pair = pair.standby, None
        assert standby is not None and pair.reserved is not None
        self._inventory.assignments.drop_expected(pair.vm, standby, pair.reserved)
        pair.under_way, pair.reserved, pair.standby = False, None, None
        pair.takeovers += taken_over
        pair.figures = agent_pb2.PairFigures()
        self._table.put(pair)
        pair.changed.notify()

    def set_down(self, pair: Pair, since_s: float) -> None:
        """Store since when the VM of ``pair`` runs nowhere; infinity if it may run."""
        if since_s != pair.down_s:
            pair.down_s = since_s
            self._table.put(pair)

    def remove(self, pair: Pair) -> None:
        """Delete the record of a VM that is protected no longer."""
        self._pairs.pop(pair.vm.number, None)
        self.changes += 1
        self._store.write("DELETE FROM pairs WHERE vm_number = ?", (pair.vm.number,))

    def set_phase(
        self, pair: Pair, phase: agent_pb2.PairPhase.ValueType, now_s: float, reason: str = ""
    ) -> None:
        if (phase, reason) != (pair.phase, pair.reason):
            pair.note_change(phase, now_s)
            pair.phase, pair.reason, pair.since_s = phase, reason, now_s
            self.changes += 1
            pair.changed.notify()

    def on(self, host: Host) -> list[Pair]:
        """Return the pairs under way of which ``host`` is a part."""
        return [each for each in self._pairs.values() if host in (each.primary, each.standby)]

    def _activate(self, pair: Pair, standby: Host) -> None:
        pair.vm.pair, pair.reserved = pair, pair.vm.spec
        self._inventory.assignments.expect(pair.vm, standby)
