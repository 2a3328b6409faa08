"""Use of processors, memory and networks by the VMs of a process."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from cluster.frontends.libvirt.machines import Machine
from cluster.roles.agent.agent import Agent
from fusion.arrays import Floats, Ints
from fusion.fleet.frames import MemoryUse
from fusion.networks.port_totals import key_of
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.spec import HostSpec

_PAGE_KIB = PAGE_BYTES >> 10


class Figures:
    """Reads the agent, also from another thread."""

    def __init__(self, agent: Agent, specs: Sequence[HostSpec], speed: float) -> None:
        self._agent = agent
        self._specs = specs
        self._speed = speed
        self._seen: tuple[Ints, Floats] | None = None  # the last report's counters of ports
        self._ports: Mapping[int, Sequence[float]] = {}
        agent.networks.counters.counted.follow(self._note_ports)

    def _note_ports(self) -> None:
        self._seen = self._agent.networks.counters.totals()

    @property
    def passed_ns(self) -> int:
        """Return the wall time since the launch."""
        return round(self._agent.view_now().now_s * 1e9 / self._speed)

    def busy_ns(self, row: int) -> int:
        """Return the time for which the cores of a host worked for VMs."""
        used_mhz_s = float(self._agent.view_now().hosts.cpu_used_mhz_s[row])
        return round(used_mhz_s / self._specs[row].core_mhz * 1e9 / self._speed)

    def update(self, row: int, machines: Mapping[int, Machine]) -> None:
        """Bring the VMs of a host up to date, given by their numbers."""
        view = self._agent.view_now()
        first, end = view.hosts.first_vm[row : row + 2].tolist()
        vms, place = view.vms, slice(first, end)
        ns_per_mhz_s = 1e9 / self._specs[row].core_mhz / self._speed
        for number, vcpus, memory_bytes, used_mhz_s in zip(
            vms.number[place].tolist(),
            vms.vcpus[place].tolist(),
            vms.memory_bytes[place].tolist(),
            vms.cpu_used_mhz_s[place].tolist(),
            strict=True,
        ):
            machine = machines.get(number)
            if machine is not None:
                machine.vcpus, machine.memory_kib = vcpus, memory_bytes >> 10
                machine.used_kib = machine.memory_kib
                machine.cpu_ns = round(used_mhz_s * ns_per_mhz_s)
        if (use := self._agent.memory_use()) is not None:
            _take_back(use, row, machines)
        self._count_disks(row, machines)
        self._count_traffic(machines)

    def _count_disks(self, row: int, machines: Mapping[int, Machine]) -> None:
        totals = self._agent.disk_totals()
        here = np.flatnonzero(totals.host_row == row)
        columns = np.array(totals[2:6], np.int64)[:, here]
        numbers, indexes = totals.vm_number[here].tolist(), totals.volume[here].tolist()
        for number, index, counted in zip(numbers, indexes, columns.T.tolist(), strict=True):
            for disk in machines[number].disks if number in machines else ():
                if disk.place == index:
                    disk.reads, disk.read_bytes, disk.writes, disk.written_bytes = counted

    def _count_traffic(self, machines: Mapping[int, Machine]) -> None:
        seen, self._seen = self._seen, None
        if seen is not None:
            keys, totals = seen
            self._ports = dict(zip(keys.tolist(), totals.T.tolist(), strict=True))
        for number, machine in machines.items():
            for vnic, card in enumerate(machine.cards):
                counted = self._ports.get(key_of(number, vnic))
                if counted is not None:
                    sent, received, sent_packets, received_packets, dropped = map(int, counted)
                    card.tx_bytes, card.rx_bytes = sent, received
                    card.tx_packets, card.rx_packets = sent_packets, received_packets
                    card.rx_drops = dropped


def _take_back(use: MemoryUse, row: int, machines: Mapping[int, Machine]) -> None:
    """Note what an overcommitted host has taken from its VMs."""
    here = np.flatnonzero(use.host_row[use.guests.host] == row)
    for number, ballooned, needed in zip(
        use.vm_number[here].tolist(),
        use.places.ballooned[here].tolist(),
        use.guests.needed[here].tolist(),
        strict=True,
    ):
        if number in machines:
            machines[number].balloon_kib = ballooned * _PAGE_KIB
            machines[number].used_kib = needed * _PAGE_KIB
