"""Connections to the sockets of a host, with clients that break the rules."""

from __future__ import annotations

import asyncio
import gc
import socket
import stat
import threading
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster.frontends.libvirt.answers.found import described
from cluster.frontends.libvirt.machines import Event, Machine, MachineOrder
from cluster.live.libvirt import connection, sockets
from cluster.live.libvirt.frames import KEEPALIVE, LARGEST, OK, head_of
from tests.support.frontends.libvirt_clients import ServedHosts, served_hosts
from tests.support.frontends.libvirt_messages import RawClient, call, error, ping, results
from tests.support.launches.live_launch import free_address
from tests.support.launches.other_user import NOBODY, needs_root, socket_of

pytestmark = pytest.mark.timeout(120)


@pytest.fixture
def served(tmp_path: Path) -> Iterator[ServedHosts]:
    with served_hosts(tmp_path) as hosts:
        yield hosts


@pytest.mark.parametrize("length", [0, 4, 27, LARGEST + 1, 2**32 - 1])
def test_wrong_length_ends_only_its_own_connection(served: ServedHosts, length: int) -> None:
    with RawClient(served.path()) as other, RawClient(served.path()) as client:
        client.send(length.to_bytes(4) + bytes(24))
        assert client.receive() == b""
        assert other.ask("ConnectNumOfDomains") == (6,)


def test_half_a_message_keeps_nobody_waiting(served: ServedHosts) -> None:
    with RawClient(served.path()) as other, RawClient(served.path()) as client:
        message = call("ConnectGetHostname")
        client.send(message[:13])
        assert other.ask("ConnectNumOfDomains") == (6,)
        client.send(message[13:])
        assert results(client.receive()) == ("cna-01",)


def test_many_messages_at_once_are_answered_in_their_order(served: ServedHosts) -> None:
    with RawClient(served.path()) as client:
        client.send(b"".join(call("ConnectGetHostname", serial=number) for number in range(500)))
        assert [head_of(client.receive()).serial for _ in range(500)] == list(range(500))


def test_client_that_never_reads_is_disconnected(
    served: ServedHosts, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection, "MOST_UNREAD", 1 << 20)
    host = served.hosts["cna-01"]
    machine = host.named("web-01")

    async def send_events() -> None:
        for _ in range(1 << 15):
            host.send(machine, Event.REBOOTED)

    with RawClient(served.path()) as client, RawClient(served.path()) as other:
        assert client.ask("ConnectDomainEventCallbackRegisterAny", 1, None) == (1,)
        served.thread.run(send_events()).result()
        assert other.ask("ConnectNumOfDomains") == (6,)
        while client.receive():  # what the kernel had taken already
            pass


def test_client_that_asks_without_reading_waits(
    served: ServedHosts, monkeypatch: pytest.MonkeyPatch
) -> None:
    """All answers together are four times as long as what it may leave unread."""
    monkeypatch.setattr(connection, "MOST_UNREAD", 1 << 20)
    question = call("ConnectGetAllDomainStats", [], 0, 0)
    with RawClient(served.path()) as client, RawClient(served.path()) as other:
        sender = threading.Thread(target=client.send, args=(question * 600,))
        sender.start()
        assert other.ask("ConnectNumOfDomains") == (6,)
        assert sum(len(client.receive()) for _ in range(600)) > 4 << 20
        sender.join()


def test_further_clients_are_refused(served: ServedHosts, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sockets, "MOST_CLIENTS", 2)
    with RawClient(served.path()) as first:
        with RawClient(served.path()) as second, RawClient(served.path(), opened=False) as third:
            assert third.receive() == b""
            assert second.ask("ConnectNumOfDomains") == (6,)
            second.send(call("ConnectClose"))
            assert results(second.receive()) == ()
            assert second.receive() == b""
        with RawClient(served.path()) as second:
            assert second.ask("ConnectNumOfDomains") == first.ask("ConnectNumOfDomains")


class Gate:
    """Orders that wait until they are let through, in place of those of a host."""

    def __init__(self, served: ServedHosts) -> None:
        self.begun: list[str] = []
        self._open = asyncio.Event()
        self._thread = served.thread
        served.hosts["cna-01"].order = self.order  # type: ignore[method-assign]

    async def order(self, machine: Machine, order: MachineOrder) -> None:
        self.begun.append(machine.name)
        await self._open.wait()

    def open(self) -> None:
        self._thread.loop.call_soon_threadsafe(self._open.set)


def test_five_orders_of_a_client_run_beside_its_other_calls(served: ServedHosts) -> None:
    gate = Gate(served)
    machines = [served.hosts["cna-01"].named(f"web-0{number}") for number in (1, 2, 3, 5, 6, 7)]
    with RawClient(served.path()) as client:
        for serial, machine in enumerate(machines, start=10):
            client.send(call("DomainShutdown", described(machine), serial=serial))
        assert client.ask("ConnectNumOfDomains") == (6,)
        client.send(ping())
        assert head_of(client.receive())[:3] == (KEEPALIVE, 1, 2)
        assert len(gate.begun) == connection.ORDERS_AT_ONCE
        gate.open()
        assert {head_of(client.receive()).serial for _ in machines} == set(range(10, 16))
        assert len(gate.begun) == len(machines)


def test_client_that_leaves_ends_its_orders(served: ServedHosts) -> None:
    gc.collect()  # what earlier tests have left
    warnings.simplefilter("error")  # pytest restores the filters
    gate = Gate(served)
    domain = described(served.hosts["cna-01"].named("web-01"))
    with RawClient(served.path()) as client:
        client.send(call("DomainShutdown", domain) * 9 + call("ConnectClose"))
        assert results(client.receive()) == ()
        assert client.receive() == b""
    with RawClient(served.path()) as client:
        assert client.ask("DomainGetState", domain, 0) == (1, 1)
    assert len(gate.begun) <= connection.ORDERS_AT_ONCE


def test_orders_beyond_a_limit_keep_their_client_waiting(
    served: ServedHosts, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connection, "MOST_WAITING", 8)
    gate = Gate(served)
    domain = described(served.hosts["cna-01"].named("web-01"))
    with RawClient(served.path()) as client, RawClient(served.path()) as other:
        for serial in range(30):
            client.send(call("DomainShutdown", domain, serial=serial))
        assert other.ask("ConnectNumOfDomains") == (6,)
        gate.open()
        assert {head_of(client.receive()).serial for _ in range(30)} == set(range(30))


def test_sockets_have_their_modes(served: ServedHosts) -> None:
    modes = [
        stat.S_IMODE(path.stat().st_mode) for path in (served.path(), served.path("cna-01-ro"))
    ]
    assert modes == [0o600, 0o660]
    with RawClient(served.path("cna-01-ro")) as client:
        client.send(call("DomainShutdown", described(served.hosts["cna-01"].named("web-01"))))
        assert error(client.receive())[0] == 29


@needs_root
def test_tcp_port_refuses_other_users(served: ServedHosts, tmp_path: Path) -> None:
    address, port = free_address().split(":")
    one = sockets.HostSockets(served.hosts["cna-01"], tmp_path / "more", int(port))
    served.thread.run(one.open()).result()
    with socket_of(NOBODY) as client:
        client.connect((address, int(port)))
        assert client.recv(100) == b""
    served.thread.loop.call_soon_threadsafe(one.close)


def test_tcp_port_is_only_on_loopback(served: ServedHosts, tmp_path: Path) -> None:
    address, port = free_address().split(":")
    one = sockets.HostSockets(served.hosts["cna-01"], tmp_path / "more", int(port))

    async def places() -> list[Any]:
        await one.open()
        return [place.getsockname() for server in one._servers or [] for place in server.sockets]

    assert (address, int(port)) in served.thread.run(places()).result()
    with socket.create_connection((address, int(port))) as client:
        client.sendall(call("AuthList"))
        assert head_of(client.recv(100)).status == OK
        served.thread.loop.call_soon_threadsafe(one.close)
        assert client.recv(1) == b""


def test_host_without_power_refuses_clients_until_it_is_back(served: ServedHosts) -> None:
    one = served.sockets["cna-01"]

    async def close() -> None:
        one.close()

    with RawClient(served.path()) as client:
        served.thread.run(close()).result()
        assert client.receive() == b""
    with pytest.raises(ConnectionRefusedError):
        RawClient(served.path())
    served.thread.run(one.open()).result()
    with RawClient(served.path()) as client:
        assert client.ask("ConnectNumOfDomains") == (6,)


def test_power_that_goes_while_the_sockets_open(served: ServedHosts) -> None:
    one = served.sockets["cna-01"]

    async def switch() -> None:
        one.close()
        opening = asyncio.create_task(one.open())
        await asyncio.sleep(0)
        one.close()
        await opening

    served.thread.run(switch()).result()
    for path in (served.path(), served.path("cna-01-ro")):
        with pytest.raises(ConnectionRefusedError):
            RawClient(path)
    served.thread.run(one.open()).result()
    served.thread.run(one.open()).result()
    with RawClient(served.path()) as client:
        assert client.ask("ConnectNumOfDomains") == (6,)


def test_failure_of_an_answer_ends_one_call(
    served: ServedHosts, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: Any) -> None:
        raise ZeroDivisionError("planted")

    monkeypatch.setattr(served.hosts["cna-01"], "networks", fail)
    with RawClient(served.path()) as client:
        client.send(call("ConnectNumOfNetworks"))
        assert error(client.receive()) == (1, "internal error: ConnectNumOfNetworks: planted")
        assert client.ask("ConnectNumOfDomains") == (6,)
