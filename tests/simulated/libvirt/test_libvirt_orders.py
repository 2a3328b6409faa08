"""Orders of libvirt's clients with their flags, as the VRM carries them out."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from itertools import count
from typing import Any

import pytest

from cluster.frontends.libvirt.answers.found import described
from cluster.frontends.libvirt.emulated.hosts import EmulatedHosts
from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.frontends.libvirt.machines import Event, Machine, Refused, State, WantedVolume
from cluster.frontends.libvirt.protocol.flags import CONFIG, INACTIVE, LIVE, MAXIMUM
from cluster.live.libvirt.calls import Calls
from cluster.live.libvirt.frames import ERROR, head_of
from cluster.rpc.v1 import snapshots_pb2
from cluster.runtime.network import Plane
from cluster.runtime.parties import VRM
from cluster.simulated.network.wires import Quality
from fusion.spec import GIB
from tests.support.frontends.libvirt_messages import call, error, results
from tests.support.worlds.site import Site, site
from tests.support.worlds.trial import stored_datacenter

DOMAIN = "<domain><name>new</name><uuid>{}</uuid><vcpu>2</vcpu><memory unit='MiB'>{}</memory>"
UUID = "00000000-0000-0000-0000-000000000001"


class Client:
    """Client of the first host."""

    def __init__(self, here: Site) -> None:
        self.site, world, numbers = here, here.world, count()
        self.manager = Manager(
            world.network("operator"),
            world.loop,
            clock=world.clock,
            speed=1.0,
            new_id=lambda: f"request-{next(numbers)}",
        )
        spec = world.datacenter.hosts[0]
        hosts = EmulatedHosts(world.agent(spec.name), [spec], "a", self.manager, loop=world.loop)
        hosts.begin()
        world.spawn(hosts.keep_asking())
        self.host = hosts.hosts[0]
        self._calls = Calls(self.host, lambda *_: None, False)
        self.ask("ConnectOpen", None, 0)

    def ask(self, procedure: str, *arguments: Any) -> tuple[Any, ...]:
        """Return the results. Raises ``Refused`` with the text of an error."""
        message = call(procedure, *arguments)
        reply = self._calls.reply(head_of(message), message)
        reply = reply if isinstance(reply, bytes) else self.site.world.run(reply())
        if head_of(reply).status == ERROR:
            raise Refused(error(reply)[1])
        return results(reply)

    def order(self, procedure: str, *arguments: Any) -> tuple[Any, ...]:
        return self.ask(procedure, described(self.vm), *arguments)

    def xml(self, mib: int = 256) -> str:
        """Return the definition of a VM with two new volumes."""
        run = self.site.world.run
        pool = run(self.host.pools())[0]
        made = [run(self.host.create_volume(pool, WantedVolume(it, GIB, True))) for it in "ab"]
        disks = "".join(f"<disk><source file='{each.path}'/></disk>" for each in made)
        return f"{DOMAIN.format(UUID, mib)}<devices>{disks}</devices></domain>"

    def volumes(self) -> set[str]:
        return {each.name for each in self.site.world.run(self.host.pools())[0].volumes}

    @property
    def names(self) -> list[str]:
        return [each.name for each in self.host.machines().values() if each.definition]

    @property
    def vm(self) -> Machine:
        return next(each for each in self.host.machines().values() if each.name == "new")

    def boot(self) -> None:
        self.order("DomainCreate")
        self.site.wait(15.0)
        assert self.vm.state is State.RUNNING


@contextmanager
def connected() -> Iterator[Client]:
    datacenter = stored_datacenter()
    first = next(each for each in datacenter.vms if each.start)
    with site(replace(datacenter, vms=(first,), clients=())) as here:
        yield Client(here)


@pytest.mark.parametrize(
    ("flags", "now", "later"), [(CONFIG, 1, 2), (LIVE, 2, 1), (0, 2, 1), (LIVE | CONFIG, 2, 2)]
)
def test_sizes_change_when_the_flags_say(flags: int, now: int, later: int) -> None:
    with connected() as client:
        client.ask("DomainDefineXML", client.xml())
        client.boot()
        client.order("DomainSetVcpusFlags", 4, flags)
        client.order("DomainSetMemoryFlags", 512 << 10, flags)
        assert (client.vm.vcpus, client.vm.memory_kib) == (2 * now, now << 18)
        assert client.order("DomainGetVcpusFlags", CONFIG) == (2 * later,)
        assert f">{later << 18}</memory>" in client.order("DomainGetXMLDesc", INACTIVE)[0]
        client.order("DomainDestroy")
        client.boot()
        assert (client.vm.vcpus, client.vm.memory_kib) == (2 * later, later << 18)


def test_a_running_vm_keeps_its_size_after_refusals_and_a_new_definition() -> None:
    with connected() as client:
        xml = client.xml()
        client.ask("DomainDefineXML", xml)
        client.boot()
        for procedure, value, flags, reason in (
            ("DomainSetMemoryFlags", 128 << 10, LIVE, "use only --config"),
            ("DomainSetMemoryFlags", 1 << 20, MAXIMUM, "a running VM's maximum"),
            ("DomainSetVcpusFlags", 8, MAXIMUM | CONFIG, "omit --maximum"),
        ):
            with pytest.raises(Refused, match=reason):
                client.order(procedure, value, flags)
        assert not client.site.world.run(client.manager.vm("new")).HasField("at_restart")
        client.ask("DomainDefineXML", xml.replace("<vcpu>2", "<vcpu>3"))
        assert (client.vm.vcpus, client.vm.memory_kib) == (2, 256 << 10)
        assert client.order("DomainGetVcpusFlags", CONFIG) == (3,)


@pytest.mark.parametrize("end", ["DomainDestroy", "DomainShutdown"])
def test_a_transient_vm_is_gone_when_it_is_off(end: str) -> None:
    with connected() as client:
        client.ask("DomainCreateXML", client.xml(), 0)
        client.site.wait(15.0)
        assert client.order("DomainIsPersistent") == (0,)
        client.order(end)
        if end == "DomainShutdown":
            client.site.wait(15.0)
        assert (client.names, client.volumes() >= {"a", "b"}) == ([], True)


def test_a_transient_vm_stays_once_it_is_defined() -> None:
    with connected() as client:
        xml = client.xml()
        client.ask("DomainCreateXML", xml, 0)
        client.ask("DomainDefineXML", xml)  # while it boots, as virt-install does
        client.site.wait(15.0)
        assert client.order("DomainIsPersistent") == (1,)
        client.order("DomainDestroy")
        client.site.wait(5.0)
        assert client.names == ["new"]


def test_a_transient_vm_that_cannot_start_is_not_left_behind() -> None:
    with connected() as client:
        mib = (client.host.memory_kib >> 10) * 2 // 3
        other = DOMAIN.format(UUID[:-1] + "2", mib).replace("new", "other")
        client.ask("DomainCreateXML", f"{other}</domain>", 0)
        with pytest.raises(Refused, match="memory"):
            client.ask("DomainCreateXML", client.xml(mib), 0)
        assert (client.names, client.volumes() >= {"a", "b"}) == (["other"], True)


def test_a_vm_with_a_snapshot_is_not_undefined_and_keeps_its_volumes() -> None:
    with connected() as client:
        client.ask("DomainDefineXML", client.xml())
        order = snapshots_pb2.SnapshotOrder(request_id="s", vm="new", name="before")
        client.site.world.run(client.manager.do(lambda it: it.snapshots.CreateSnapshot, order))
        before = client.site.world.run(client.manager.vm("new")).spec
        with pytest.raises(Refused, match="has snapshots"):
            client.order("DomainUndefineFlags", 0x7F)
        assert client.site.world.run(client.manager.vm("new")).spec == before


def test_volumes_return_when_the_last_step_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    with connected() as client:
        client.ask("DomainDefineXML", client.xml())
        before, order = client.vm.disks, client.manager.order
        monkeypatch.setattr(client.manager, "order", lambda _: order("nobody"))
        with pytest.raises(Refused, match="nobody"):
            client.order("DomainUndefine")
        client.site.wait(2.0)
        assert client.vm.disks == before


@pytest.mark.parametrize(
    ("procedure", "names"), [("DomainCreate", ["new"]), ("DomainUndefine", [])]
)
def test_a_vm_takes_orders_as_soon_as_it_is_seen_shut_off(procedure: str, names: list[str]) -> None:
    with connected() as client:
        client.ask("DomainDefineXML", client.xml())
        client.boot()
        client.order("DomainShutdown")
        wires, way = client.site.world.wires, (client.site.world.datacenter.hosts[0].name, VRM)
        wires.shape(*way, Plane.MANAGEMENT, Quality(latency_s=0.5))  # the VRM learns of it later
        while client.vm.active:
            client.site.wait(0.05)
        client.order(procedure)
        assert client.names == names


def test_a_destroyed_vm_stays_listed_although_views_come_late(monkeypatch):
    with connected() as client:
        world, see, events = client.site.world, EmulatedHosts._see, []
        client.ask("DomainDefineXML", client.xml())
        client.order("DomainCreate")
        monkeypatch.setattr(EmulatedHosts, "_see", lambda *it: world.loop.call_later(3, see, *it))
        monkeypatch.setattr(client.host, "_listeners", {"": lambda it: events.append(it.event)})
        client.order("DomainDestroy")
        assert events == [Event.STOPPED]
        assert client.vm.state is State.OFF
