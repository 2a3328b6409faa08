"""Answers with the counters of VMs, their disks and cards."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.frontends.libvirt.answers.domains import selected
from cluster.frontends.libvirt.answers.found import Domain, Found, described
from cluster.frontends.libvirt.answers.lists import counted
from cluster.frontends.libvirt.machines import Card, Disk, Host, Machine
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError
from cluster.frontends.libvirt.protocol.xdr import Parameter
from cluster.frontends.libvirt.statistics import GROUPS, memory_statistics, statistics
from cluster.frontends.libvirt.topology import cpu_count

_SELECTING = 0xFFFF  # the other flags change how groups are collected

_ENFORCE = 1 << 31  # refuse groups that this host does not have


def _disk(machine: Machine, path: str) -> Disk:
    for disk in machine.disks:
        if path in (disk.target, disk.path):
            return disk
    raise _no_device("disk", path, machine)


def _card(machine: Machine, device: str) -> Card:
    for card in machine.cards:
        if device in (card.target, card.mac):
            return card
    raise _no_device("interface", device, machine)


def _no_device(kind: str, name: str, machine: Machine) -> LibvirtError:
    return LibvirtError(
        Code.INVALID_ARGUMENT, f"invalid argument: no {kind} {name!r} in domain {machine.name}"
    )


def _addresses(card: Card) -> list[tuple[int, str, int]]:
    """Return the address of a card with its family and the bits of its network."""
    if not card.address:
        return []
    return [(1, card.address, 64) if ":" in card.address else (0, card.address, 24)]


class MeasurementAnswers:
    def __init__(self, host: Host, found: Found) -> None:
        self._host, self._found = host, found

    def connect_get_all_domain_stats(
        self, domains: Sequence[Domain], groups: int, flags: int
    ) -> list[tuple[Domain, list[Parameter]]]:
        if flags & _ENFORCE and groups & ~sum(GROUPS):
            raise LibvirtError(
                Code.ARGUMENT_UNSUPPORTED,
                f"Stats types bits {groups & ~sum(GROUPS):#x} are unknown",
            )
        machines = self._found.present(domains) if domains else self._found.all()
        return [
            (described(each), statistics(each, groups))
            for each in selected(machines, flags & _SELECTING)
        ]

    def domain_memory_stats(self, domain: Domain, most: int, flags: int) -> list[tuple[int, int]]:
        return memory_statistics(self._found.running(domain))[:most]

    def domain_get_cpu_stats(
        self, domain: Domain, most: int, first: int, cpus: int, flags: int
    ) -> tuple[Sequence[Parameter], int]:
        machine, of_host = self._found.running(domain), cpu_count(self._host)
        if cpus == 0 and most == 0 and first >= 0:
            return [], of_host
        if first < 0:
            return counted([Parameter("cpu_time", "uhyper", machine.cpu_ns)], most)
        share = Parameter("cpu_time", "uhyper", machine.cpu_ns // of_host)
        return ([share] * min(cpus, max(0, of_host - first)) if most else []), 1

    def domain_interface_addresses(
        self, domain: Domain, source: int, flags: int
    ) -> list[tuple[str, str, list[tuple[int, str, int]]]]:
        return [
            (card.target, card.mac, _addresses(card)) for card in self._found.running(domain).cards
        ]

    def domain_block_stats(self, domain: Domain, path: str) -> tuple[int, int, int, int, int]:
        disk = _disk(self._found.running(domain), path)
        return disk.reads, disk.read_bytes, disk.writes, disk.written_bytes, -1

    def domain_block_stats_flags(
        self, domain: Domain, path: str, most: int, flags: int
    ) -> tuple[Sequence[Parameter], int]:
        machine = self._found.running(domain)
        disks = [_disk(machine, path)] if path else machine.disks  # none: all together
        totals = {
            "rd_operations": sum(disk.reads for disk in disks),
            "rd_bytes": sum(disk.read_bytes for disk in disks),
            "wr_operations": sum(disk.writes for disk in disks),
            "wr_bytes": sum(disk.written_bytes for disk in disks),
        }
        return counted([Parameter(name, "hyper", total) for name, total in totals.items()], most)

    def domain_get_block_info(self, domain: Domain, path: str, flags: int) -> tuple[int, int, int]:
        disk = _disk(self._found.known(domain), path)
        return disk.allocated_bytes, disk.bytes, disk.bytes

    def domain_interface_stats(self, domain: Domain, device: str) -> tuple[int, ...]:
        card = _card(self._found.running(domain), device)
        return (
            *(card.rx_bytes, card.rx_packets, 0, card.rx_drops),
            *(card.tx_bytes, card.tx_packets, 0, card.tx_drops),
        )
