"""VMs of many hosts as columns: one row per VM, one array per property or measurement."""

from __future__ import annotations

import numpy as np

from fusion.arrays import Codes, Floats, Ints, grown
from fusion.spec import VmSpec

FIRST_ROOM = 64

#: Number of columns of each type; ``VmTable._fit`` assigns them.
KINDS: dict[type[np.generic], int] = {np.int64: 10, np.int8: 5, np.float64: 20}

#: Columns that change at every tick.
FIGURES = ("demand_mhz", "used_mhz", "used_mhz_s", "ready_s")


class VmTable:
    """Columns of equal length. Rows stay dense: the last row replaces a removed one.

    Columns in ``FIGURES`` are replaced by new arrays and never changed in place, so that views can
    share them. A row has no figures between ``set_spec`` and the next ``begin_figures``.
    """

    number: Ints
    host_row: Ints
    state: Codes  # index into fusion.fleet.view.STATES
    guest: Codes  # fusion.hosts.compute.processors.Guest
    realtime: Codes  # 1 where its vCPUs interrupt others when they wake
    boot: Ints  # number of the boot of its guest: its memory dates from that boot
    workload: Ints  # slot in the bank, -1 where the VM is stopped
    disk: Ints  # slot of its disk load, -1 if it has none
    added_load: Floats  # share of vCPUs × MHz that a fault demands on top of the workload
    hog_bytes_s: Floats  # memory that a fault makes the guest write, beside its usual rates
    idle_share: Floats  # share of its write rates at which an idle guest writes
    throttle: Floats  # share of its processor time that is withheld while its pages are copied
    reclaim: Floats  # share that it loses since its host took memory from it
    intensity: Floats  # share of its time that it waits for memory which is near
    stalls: Floats  # time beside its work that it waits for memory, relative to the work
    moves: Floats  # 1 where its vCPUs change between processors, 0 where they are bound to some
    node_mhz: Floats  # most that it gets on its NUMA nodes, infinite if they have enough
    vcpus: Ints
    work_vcpus: Ints  # that its workload keeps busy at 100 %, if the VM has as many
    vcpu_mhz: Floats
    memory_bytes: Ints
    counted_bytes: Ints  # part of its memory that it takes of its host
    reserved_bytes: Ints  # of its memory
    zero_share: Floats  # of its memory; see ``fusion.settings.guest_memory.GuestMemory``
    starts_full: Codes  # 1 if all pages have content from its boot on
    skipped_boot: Codes  # 1 if its guest has been up since the launch or the resume, without a boot
    idle_need: Floats
    busy_need: Floats
    shares: Floats
    limit_mhz: Floats
    reservation_mhz: Floats
    boot_s: Floats
    shutdown_s: Floats
    timer_s: Floats  # end of the guest's present phase; infinite if it has none
    booted_s: Floats  # end of the guest's last boot on this host; infinite before
    demand_mhz: Floats
    used_mhz: Floats
    used_mhz_s: Floats
    ready_s: Floats

    def __init__(self) -> None:
        self.names: list[str] = []
        self._without_figures: list[int] = []  # rows
        for figure in FIGURES:
            setattr(self, figure, np.zeros(0))
        #: All columns of a type in one array, so that a row is added or removed in one step.
        self._room = [np.zeros((columns, FIRST_ROOM), kind) for kind, columns in KINDS.items()]
        self._fit()

    def __len__(self) -> int:
        return len(self.names)

    def append(self, number: int, host_row: int) -> int:
        """Add a row and return its index. The caller then sets the properties of the VM."""
        row = len(self.names)
        if row == self._room[0].shape[1]:
            self._room = [np.concatenate((each, np.zeros_like(each)), 1) for each in self._room]
        self.names.append("")
        self._fit()
        self.number[row], self.host_row[row] = number, host_row
        return row

    def remove(self, row: int) -> None:
        """Remove ``row``. If it was not the last row, the last row takes its index."""
        self.begin_figures()
        last = len(self.names) - 1
        for columns in self._room:
            columns[:, row] = columns[:, last]
        for figure in FIGURES:
            column = getattr(self, figure)[:last].copy()
            if row < last:
                column[row] = getattr(self, figure)[last]
            setattr(self, figure, column)
        self.names[row] = self.names[last]
        self.names.pop()
        self._fit()

    def set_spec(self, row: int, spec: VmSpec) -> None:
        """Set the configuration of the VM of ``row``, with its counters at zero."""
        self.names[row] = spec.name
        self.vcpu_mhz[row] = spec.vcpu_mhz
        self.boot_s[row], self.shutdown_s[row] = spec.boot_s, spec.shutdown_s
        self.added_load[row] = self.hog_bytes_s[row] = 0.0
        self.throttle[row] = self.reclaim[row] = self.stalls[row] = 0.0
        self.node_mhz[row] = np.inf
        memory = spec.memory
        self.idle_share[row] = memory.idle_share
        self.idle_need[row], self.busy_need[row] = memory.idle_need, memory.busy_need
        self.intensity[row] = memory.intensity
        self.booted_s[row], self.skipped_boot[row] = np.inf, False
        self._without_figures.append(row)
        self.reconfigure(row, spec)

    def begin_figures(self) -> None:
        """Set the figures of all rows that have none to zero, in one step for all started VMs."""
        if not self._without_figures:
            return
        for figure in FIGURES:
            column = grown(getattr(self, figure), len(self.names))
            column[self._without_figures] = 0.0
            setattr(self, figure, column)
        self._without_figures.clear()

    def carry_on(self, row: int, used_mhz_s: float, ready_s: float) -> None:
        """Let the counters of ``row`` continue from these values."""
        self.begin_figures()
        self.used_mhz_s, self.ready_s = self.used_mhz_s.copy(), self.ready_s.copy()
        self.used_mhz_s[row], self.ready_s[row] = used_mhz_s, ready_s

    def reconfigure(self, row: int, spec: VmSpec) -> None:
        """Apply the fields that change on a running VM; see ``fusion.vms.rules.CHANGEABLE``."""
        self.vcpus[row], self.work_vcpus[row] = spec.vcpus, spec.work_vcpus
        self.memory_bytes[row] = spec.memory_bytes
        self.counted_bytes[row] = spec.counted_bytes
        self.shares[row] = spec.cpu.shares
        self.limit_mhz[row] = spec.cpu.limit_mhz
        self.reservation_mhz[row] = spec.cpu.reservation_mhz
        self.reserved_bytes[row] = spec.reserved_bytes
        # A GPU that is passed through may write to any page.
        self.zero_share[row] = 0.0 if spec.passthrough_gpu else spec.memory.zero_share
        never_zero = not (spec.memory.zero_share or spec.memory.has_memory_used)
        self.starts_full[row] = bool(spec.passthrough_gpu) or never_zero
        self.realtime[row], self.moves[row] = spec.cpu.realtime, not spec.numa.cpus

    def _fit(self) -> None:
        rows = len(self.names)
        whole, codes, real = self._room
        (
            self.number,
            self.host_row,
            self.boot,
            self.workload,
            self.disk,
            self.vcpus,
            self.work_vcpus,
            self.memory_bytes,
            self.counted_bytes,
            self.reserved_bytes,
        ) = whole[:, :rows]
        self.state, self.guest, self.realtime, self.starts_full, self.skipped_boot = codes[:, :rows]
        (
            self.added_load,
            self.hog_bytes_s,
            self.idle_share,
            self.throttle,
            self.reclaim,
            self.intensity,
            self.stalls,
            self.moves,
            self.node_mhz,
            self.zero_share,
            self.idle_need,
            self.busy_need,
            self.vcpu_mhz,
            self.shares,
            self.limit_mhz,
            self.reservation_mhz,
            self.boot_s,
            self.shutdown_s,
            self.timer_s,
            self.booted_s,
        ) = real[:, :rows]
