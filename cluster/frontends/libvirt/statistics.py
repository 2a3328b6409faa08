"""Statistics of VMs as named, typed values. Clients look for these names with these types."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from cluster.frontends.libvirt.machines import Machine
from cluster.frontends.libvirt.protocol.xdr import Parameter

_VCPU_RUNNING = 1


def _whole(name: str, value: int) -> Parameter:
    return Parameter(name, "uhyper", value)


def _state(machine: Machine) -> Iterator[Parameter]:
    yield Parameter("state.state", "int", machine.state)
    yield Parameter("state.reason", "int", machine.reason)


def _processor(machine: Machine) -> Iterator[Parameter]:
    if machine.active:
        yield _whole("cpu.time", machine.cpu_ns)
        yield _whole("cpu.user", 0)
        yield _whole("cpu.system", 0)


def _memory(machine: Machine) -> Iterator[Parameter]:
    if machine.active:
        yield _whole("balloon.current", machine.current_kib)
    yield _whole("balloon.maximum", machine.memory_kib)
    if machine.active:
        yield _whole("balloon.available", machine.current_kib)
        yield _whole("balloon.unused", machine.unused_kib)
        yield _whole("balloon.usable", machine.unused_kib)
        yield _whole("balloon.rss", machine.current_kib)


def _vcpus(machine: Machine) -> Iterator[Parameter]:
    yield Parameter("vcpu.current", "uint", machine.vcpus)
    yield Parameter("vcpu.maximum", "uint", machine.vcpus)
    if machine.active:
        for index in range(machine.vcpus):
            yield Parameter(f"vcpu.{index}.state", "int", _VCPU_RUNNING)
            yield _whole(f"vcpu.{index}.time", machine.cpu_ns // machine.vcpus)


def _cards(machine: Machine) -> Iterator[Parameter]:
    if not machine.active:
        return
    yield Parameter("net.count", "uint", len(machine.cards))
    for index, card in enumerate(machine.cards):
        yield Parameter(f"net.{index}.name", "string", card.target)
        yield _whole(f"net.{index}.rx.bytes", card.rx_bytes)
        yield _whole(f"net.{index}.rx.pkts", card.rx_packets)
        yield _whole(f"net.{index}.rx.errs", 0)
        yield _whole(f"net.{index}.rx.drop", card.rx_drops)
        yield _whole(f"net.{index}.tx.bytes", card.tx_bytes)
        yield _whole(f"net.{index}.tx.pkts", card.tx_packets)
        yield _whole(f"net.{index}.tx.errs", 0)
        yield _whole(f"net.{index}.tx.drop", card.tx_drops)


def _disks(machine: Machine) -> Iterator[Parameter]:
    yield Parameter("block.count", "uint", len(machine.disks))
    for index, disk in enumerate(machine.disks):
        yield Parameter(f"block.{index}.name", "string", disk.target)
        yield Parameter(f"block.{index}.path", "string", disk.path)
        if machine.active:
            yield _whole(f"block.{index}.rd.reqs", disk.reads)
            yield _whole(f"block.{index}.rd.bytes", disk.read_bytes)
            yield _whole(f"block.{index}.wr.reqs", disk.writes)
            yield _whole(f"block.{index}.wr.bytes", disk.written_bytes)
        yield _whole(f"block.{index}.allocation", disk.allocated_bytes)
        yield _whole(f"block.{index}.capacity", disk.bytes)
        yield _whole(f"block.{index}.physical", disk.bytes)


#: Groups of statistics by their bits.
GROUPS: dict[int, Callable[[Machine], Iterator[Parameter]]] = {
    1: _state,
    2: _processor,
    4: _memory,
    8: _vcpus,
    16: _cards,
    32: _disks,
}


def statistics(machine: Machine, groups: int) -> list[Parameter]:
    """Return the groups whose bits are set in ``groups``; all of them for 0."""
    return [
        parameter
        for bit, group in GROUPS.items()
        if not groups or groups & bit
        for parameter in group(machine)
    ]


def memory_statistics(machine: Machine) -> list[tuple[int, int]]:
    """Return values in KiB, by the numbers that libvirt has for them."""
    unused, available, actual, rss, usable = 4, 5, 6, 7, 8
    if not machine.active:
        return []
    return [
        (unused, machine.unused_kib),
        (available, machine.current_kib),
        (actual, machine.current_kib),
        (rss, machine.current_kib),
        (usable, machine.unused_kib),
    ]
