"""Bulk transfers in simulated datacenters, with migrations, crashes and failures of uplinks."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

import grpc
import pytest

from cluster.roles.agent.agent import Agent
from cluster.rpc.v1 import common_pb2, network_pb2, vrm_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.runtime.network import Plane
from fusion.base import seeds
from fusion.settings.traffic import Traffic, TransferSpec
from fusion.spec import Datacenter, Nic
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.networks.switched_datacenter import switched
from tests.support.worlds.site import RUNNING, Site, site

GBIT = 1e9
NAMES = [f"vm-{row}" for row in range(8)]


def datacenter(hosts: int = 6, hosts_per_actor: int = 2, **settings: float) -> Datacenter:
    """Return VMs that send data to each other in a circle, and every second one to another, too."""
    plain = switched(stored([disk_vm(name) for name in NAMES], hosts=hosts))
    pairs = [(name, NAMES[(row + 1) % len(NAMES)]) for row, name in enumerate(NAMES)]
    pairs += [(name, NAMES[(2 * row + 3) % len(NAMES)]) for row, name in enumerate(NAMES[::2])]
    return replace(
        plain,
        hosts=tuple(replace(host, nics=(Nic("eth0", GBIT),)) for host in plain.hosts),
        hosts_per_actor=hosts_per_actor,
        traffic=Traffic(transfers=tuple(TransferSpec("bulk", *p, 80, **settings) for p in pairs)),
    )


class Transfers:
    """Transfers of a datacenter, as all processes have them."""

    def __init__(self, place: Site) -> None:
        self.place = place
        self.specs = place.world.datacenter.traffic.transfers

    def agents(self) -> list[Agent]:
        hosts = [self.place.world.agent(host.name) for host in self.place.world.datacenter.hosts]
        return list({id(agent): agent for agent in hosts if agent is not None}.values())

    def rates(self) -> list[list[float]]:
        """Return the rates of each transfer at the processes that have it."""
        found: list[list[float]] = [[] for _ in self.specs]
        for agent in self.agents():
            traffic = agent.networks.rates._traffic
            for transfer, rate in zip(traffic.flows, traffic.division().rate_bps, strict=True):
                found[transfer].append(float(rate))
        return found

    def check(self) -> None:
        """Check that each transfer between running VMs runs, with one rate, and no other does."""
        vms, world = self.place.vms(), self.place.world
        used: dict[str, float] = {}
        for spec, rates in zip(self.specs, self.rates(), strict=True):
            ends = [vms[spec.sender], vms[spec.receiver]]
            run = all(vm.state == RUNNING for vm in ends)
            processes = {id(world.agent(vm.host)) for vm in ends}
            assert len(rates) == (len(processes) if run else 0), spec
            if rates:
                assert rates == pytest.approx([rates[0]] * len(rates), rel=1e-6), spec
                assert rates[0] > 0
                if ends[0].host != ends[1].host:
                    used[ends[0].host] = used.get(ends[0].host, 0.0) + rates[0]
        assert all(each <= GBIT * (1 + 1e-6) for each in used.values())


@pytest.mark.seeds(1)
def test_they_follow_their_vms_through_overlapping_failures(seed: int) -> None:
    draw = seeds.generator(seed, "failures")
    with site(datacenter(), seed) as place:
        world, transfers = place.world, Transfers(place)
        hosts = [host.name for host in world.datacenter.hosts]

        def migrate() -> None:
            order = vrm_pb2.MigrateVmOrder(vm=str(draw.choice(NAMES)), host=str(draw.choice(hosts)))
            world.spawn(_ignored(place, order))

        def crash() -> None:
            world.kill_host(lost := str(draw.choice(hosts)))
            world.spawn(_back(place, lost, float(draw.uniform(5, 40))))

        def cut() -> None:
            ends = [str(end) for end in draw.choice(hosts, 2, replace=False)]
            for one, other in (ends, ends[::-1]):
                world.wires.cut(one, other, Plane.SERVICE)
            world.spawn(_mended(place, ends, float(draw.uniform(5, 40))))

        def uplink() -> None:
            name = str(draw.choice(hosts))
            if agent := world.agent(name):
                agent.networks.links.set_uplink(name, "eth0", float(draw.choice([0.0, 0.3, 1.0])))

        place.wait(5.0)
        transfers.check()
        failures: list[Callable[[], None]] = [migrate, migrate, crash, cut, uplink]
        for _ in range(12):
            failures[int(draw.integers(len(failures)))]()
            place.wait(float(draw.exponential(6.0)))
        place.wait(60.0)
        for host in hosts:
            if agent := world.agent(host):
                agent.networks.links.set_uplink(host, "eth0", 1.0)
        place.settle()
        place.wait(30.0)
        transfers.check()


async def _ignored(place: Site, order: vrm_pb2.MigrateVmOrder) -> None:
    with suppress(grpc.aio.AioRpcError):  # the host may be down, or have the VM already
        await place.vrm.MigrateVm(order)


async def _back(place: Site, host: str, after_s: float) -> None:
    await place.world.clock.sleep(after_s)
    await place.world.supply.on(host)


async def _mended(place: Site, ends: list[str], after_s: float) -> None:
    await place.world.clock.sleep(after_s)
    for one, other in (ends, ends[::-1]):
        place.world.wires.mend(one, other, Plane.SERVICE)


def test_transfers_run_again_after_a_vm_has_moved_with_a_closed_port() -> None:
    with site(datacenter(hosts_per_actor=1)) as place:
        stub = NetworksStub(place.channel)

        async def set_port(*, down: bool) -> None:
            await stub.SetPort(network_pb2.SetPortRequest(name="vm-1", down=down))

        place.world.run(set_port(down=True))
        place.wait(3.0)
        goal = next(host for host in place.host_states() if host != place.vms()["vm-1"].host)
        place.order(lambda: place.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(vm="vm-1", host=goal)))
        place.wait(3.0)
        assert not all(Transfers(place).rates())

        place.world.run(set_port(down=False))
        place.wait(5.0)
        Transfers(place).check()


def test_transfers_end_after_their_size_across_a_migration_and_a_failover() -> None:
    size = 20 * GBIT / 8
    with site(datacenter(hosts=4, hosts_per_actor=1, size_bytes=size)) as place:
        place.wait(10.0)
        vm = place.vms()["vm-1"]
        order = vrm_pb2.MigrateVmOrder(
            vm="vm-1", host=next(h for h in place.host_states() if h != vm.host)
        )
        place.order(lambda: place.vrm.MigrateVm(order))
        place.world.kill_host(place.vms()["vm-2"].host)
        place.wait(5.0)
        place.settle()
        place.wait(200.0)
        assert not any(Transfers(place).rates())


@pytest.mark.parametrize(("planes", "slower"), [(("migration",), 5.0), ((), 1.0)], ids=str)
def test_a_migration_shares_a_card_with_transfers(planes: tuple[str, ...], slower: float) -> None:
    """Bandwidth of a card that both use: the migration gets as much of it as each of four VMs."""

    def duration_s(rate_bps: float) -> float:
        plain = datacenter(hosts=2, hosts_per_actor=1, rate_bps=rate_bps)
        hosts = tuple(
            replace(host, nics=(Nic("eth0", GBIT, planes),), migration_bps=GBIT)
            for host in plain.hosts
        )
        with site(replace(plain, hosts=hosts)) as place:
            place.wait(5.0)
            here = place.vms()["vm-0"].host
            there = next(host.name for host in hosts if host.name != here)
            order = vrm_pb2.MigrateVmOrder(vm="vm-0", host=there)
            order.settings.compression = common_pb2.COMPRESSION_NONE
            place.order(lambda: place.vrm.MigrateVm(order))
            last = place.world.vrm.facts.migrations()[-1]  # type: ignore[union-attr]
            return last.ended_s - last.started_s

    assert duration_s(GBIT) / duration_s(1.0) == pytest.approx(slower, rel=0.15)
