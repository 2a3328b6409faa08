"""Cost of switching: published measurements, each machine with one set of values."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.networks.shaping.dom0 import dom0_pace
from fusion.networks.shaping.packet_cost import (
    MIRROR,
    PACKET_BYTES,
    READER,
    SWITCHING,
    CoreSpeed,
    Work,
    cores_per_bps,
    packets_per_s,
)
from fusion.settings.vnics import VnicKind

#: Largest relative difference to a measured value.
TOLERANCE = 0.15

#: Machine of the mirrors (Open vSwitch 958ca7ba3), and of the tunnels (d88363024, d0f074dec).
SERVER = CoreSpeed()

#: EC2 m5d.metal (Firecracker, docs/network-performance.md). Its emulation thread also does a part
#: of the host's TCP work, which makes each byte more expensive.
EMULATION_THREAD = CoreSpeed(packet_ns=3.25, copy_ns=0.32)

#: Cutting buffers into packets: each gets its own header, and a copy of its part of the data.
SEGMENTATION = Work(packets=1, copies=1)

#: Checksum over all data. It adds up two bytes at a time, and takes as long as two copies.
CHECKSUM = Work(copies=2)

#: Tunnel over a card that knows nothing of tunnels: segmentation, and the checksums of the inner
#: and the outer packet. A card with tunnel offload does all of that.
TUNNEL_WITHOUT_OFFLOAD = SEGMENTATION + CHECKSUM + CHECKSUM


class Datapath(StrEnum):
    """Place where a software switch forwards packets."""

    KERNEL = "kernel"
    USER_SPACE = "user-space"
    DPDK = "dpdk"  # user space, with a physical card that needs no system calls


#: Port that a switch in user space serves by system calls: a wake-up, the call, and the packet
#: itself. It gets packets one by one.
_USER_PORT = Work(packets=3, copies=1)

#: Forwarding between the port of a VM and the physical card.
FORWARDING: Mapping[Datapath, Work] = {
    Datapath.KERNEL: SWITCHING[VnicKind.VIRTIO],
    Datapath.USER_SPACE: _USER_PORT + _USER_PORT,
    Datapath.DPDK: _USER_PORT,
}

#: Mirrored copy without a reader. From user space the data is copied into the kernel.
MIRRORING: Mapping[Datapath, Work] = {
    Datapath.KERNEL: MIRROR,
    Datapath.USER_SPACE: Work(packets=1, copies=1),
    Datapath.DPDK: Work(packets=1, copies=1),
}


def gbps(work: Work, speed: CoreSpeed, packet_bytes: int = PACKET_BYTES, **traffic: float) -> float:
    """Return the throughput of one core."""
    packets = packets_per_s(work, speed, packet_bytes=packet_bytes, **traffic)
    return float(packets) * 8 * packet_bytes / 1e9


class TestMeasured:
    @pytest.mark.parametrize(
        ("datapath", "reader", "lost"),
        [
            (Datapath.KERNEL, True, 0.65),
            (Datapath.KERNEL, False, 0.05),
            (Datapath.USER_SPACE, True, 0.26),
            (Datapath.USER_SPACE, False, 0.16),
            (Datapath.DPDK, True, 0.37),
            (Datapath.DPDK, False, 0.29),
        ],
    )
    def test_loss_by_a_mirror(self, datapath: Datapath, reader: bool, lost: float) -> None:
        """Into a tap, which a program reads, or into a device that drops everything."""
        plain = FORWARDING[datapath]
        mirrored = plain + MIRRORING[datapath] + (READER if reader else Work())
        left = gbps(mirrored, SERVER) / gbps(plain, SERVER)
        assert 1 - left == pytest.approx(lost, rel=TOLERANCE)
        assert left == pytest.approx(1 - lost, rel=TOLERANCE)

    @pytest.mark.parametrize(
        ("segment_bytes", "one_way", "both_ways"),
        [(1460, 25, 18), (256, 23, 18), (128, 20, 18), (96, 18, 18)],
    )
    def test_virtio_by_segment_size(
        self, segment_bytes: int, one_way: float, both_ways: float
    ) -> None:
        work = SWITCHING[VnicKind.VIRTIO]
        for against, measured in ((0.0, one_way), (1.0, both_ways)):
            got = gbps(work, EMULATION_THREAD, segment_bytes, against=against)
            assert got == pytest.approx(measured, rel=TOLERANCE)

    @pytest.mark.parametrize(
        ("added", "measured_gbps", "cores"),
        [
            pytest.param(TUNNEL_WITHOUT_OFFLOAD, 4.37, 1.0, id="no offload"),
            pytest.param(SEGMENTATION, 7.80, 1.0, id="checksums by the card"),
            pytest.param(Work(), 10.8, 0.27, id="offload"),
        ],
    )
    def test_tunnels(self, added: Work, measured_gbps: float, cores: float) -> None:
        packets = packets_per_s(SWITCHING[VnicKind.VIRTIO] + added, SERVER)
        needed = cores_per_bps(packets, PACKET_BYTES) * measured_gbps * 1e9
        assert needed == pytest.approx(cores, rel=TOLERANCE)

    def test_a_figure_that_no_value_was_chosen_for(self) -> None:
        """TCP through the kernel's switch, from tap to tap (Open vSwitch 2109841b7)."""
        assert gbps(FORWARDING[Datapath.KERNEL], SERVER) == pytest.approx(37.2, rel=TOLERANCE)


class TestCost:
    def test_cards_that_do_more_leave_less_to_dom0(self) -> None:
        virtio, vmdq, sr_iov, emulated = (
            float(packets_per_s(SWITCHING[kind], SERVER)) for kind in VnicKind
        )
        assert emulated < virtio < vmdq < sr_iov == np.inf
        assert virtio / emulated == pytest.approx(3, abs=0.3)
        assert cores_per_bps(np.array([sr_iov]), PACKET_BYTES).tolist() == [0]

    def test_small_messages_cost_as_much_as_large_buffers(self) -> None:
        work = SWITCHING[VnicKind.VIRTIO]
        single = packets_per_s(work, SERVER, packet_bytes=64, buffer_bytes=64)
        joined = packets_per_s(work, SERVER, packet_bytes=64)
        assert 500_000 < single < 1_000_000 < joined

    def test_many_ports_at_once(self) -> None:
        works = [SWITCHING[kind] for kind in VnicKind]
        together = Work(*np.array([(w.buffers, w.packets, w.copies) for w in works], float).T)
        sizes = np.array([64.0, 1448.0, 9000.0, 256.0])
        alone = [
            packets_per_s(w, SERVER, packet_bytes=s) for w, s in zip(works, sizes, strict=True)
        ]
        assert packets_per_s(together, SERVER, packet_bytes=sizes).tolist() == alone


class TestDom0:
    def test_a_full_dom0_slows_all_its_work_in_proportion(self) -> None:
        cores = np.array([2.0, 2.0, 2.0, 0.0])
        switching = np.array([0.5, 3.0, 0.0, 9.0])
        compression = np.array([1.5, 1.0, 0.0, 9.0])
        assert dom0_pace(cores, switching, compression).tolist() == [1.0, 0.5, 1.0, 1.0]

    @given(st.lists(st.tuples(*[st.floats(0, 64)] * 4), min_size=1))
    def test_it_is_never_overbooked_nor_idle_under_demand(
        self, hosts: list[tuple[float, float, float, float]]
    ) -> None:
        cores, *demands = np.array(hosts).T
        pace = dom0_pace(cores, *demands)
        used = pace * sum(demands)
        assert ((pace >= 0) & (pace <= 1)).all()
        expected = np.where(cores > 0, np.minimum(cores, sum(demands)), sum(demands))
        assert used == pytest.approx(expected)
