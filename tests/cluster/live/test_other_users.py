"""Ports without credentials accept only the user who opened them, and root."""

from __future__ import annotations

import asyncio
import json
import socket
import struct
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing

import grpc
import pytest

from cluster import Datacenter
from cluster.live.network.forwarder import Forwarders
from cluster.live.network.network import LiveNetwork
from cluster.live.run.run_state import find
from cluster.system.peers import OwnerCheck, is_from_owner
from tests.cluster.live.test_forwarder import greeter
from tests.cluster.live.test_network import register
from tests.support.launches.live_launch import free_address
from tests.support.launches.other_user import NOBODY, acting_as, needs_root, socket_of

#: Prints the status of a unary and a streaming call to each address, as the given user.
CLIENT = """
import json, os, sys
import grpc, grpc._channel

def status(call):
    try:
        call()
    except grpc.RpcError as error:
        return error.code().name
    return "OK"

os.setuid(int(sys.argv[1]))
found = set()
for address, method in json.loads(sys.argv[2]):
    channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)])
    found.add(status(lambda: channel.unary_unary(method)(b"")))
    found.add(status(lambda: next(channel.unary_stream("/grpc.health.v1.Health/Watch")(b""))))
print(*sorted(found))
"""


def statuses(user: int, *calls: tuple[str, str]) -> str:
    command = [sys.executable, "-c", CLIENT, str(user), json.dumps(calls)]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


def reset(connection: socket.socket) -> None:
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


@pytest.fixture
def server() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listening:
        yield listening


@pytest.mark.parametrize("end", [socket.socket.close, reset])
def test_only_an_open_connection_has_an_owner(server: socket.socket, end) -> None:
    client = socket.create_connection(server.getsockname())
    accepted, peer = server.accept()
    with accepted, closing(OwnerCheck()) as check:
        client.shutdown(socket.SHUT_WR)
        assert check.can_tell
        assert check.admits(peer, server.getsockname())
        end(client)
        assert not check.admits(peer, server.getsockname())
        assert not is_from_owner(accepted)


def test_a_listener_is_no_peer(server: socket.socket) -> None:
    with closing(OwnerCheck()) as check:
        assert not check.admits(server.getsockname(), ("127.0.0.1", 1))


@needs_root
def test_a_reused_port_is_judged_by_its_present_user(server: socket.socket) -> None:
    with acting_as(NOBODY - 1):
        check = OwnerCheck()
    peer, admitted = ("127.0.0.1", 0), []
    with closing(check):
        for user in (NOBODY - 1, NOBODY, 0):
            client = socket_of(user)
            client.bind(peer)
            client.connect(server.getsockname())
            accepted, peer = server.accept()
            with accepted:
                admitted.append(check.admits_connection(accepted))
                reset(client)
    assert admitted == [True, False, True]


@needs_root
def test_a_live_server_refuses_other_users() -> None:
    address = free_address()

    async def play() -> list[str]:
        server = await LiveNetwork(lambda _: address).serve("bmc", register)
        call = address, "/fusion.v1.Power/On"
        found = [await asyncio.to_thread(statuses, user, call) for user in (NOBODY, 0)]
        await server.stop()
        return found

    assert asyncio.run(play()) == [grpc.StatusCode.PERMISSION_DENIED.name, "OK"]


@needs_root
def test_a_simulation_refuses_other_users(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    hosts = [{"name": "h1", "cores": 4, "memory": "16GiB"}]
    with Datacenter.simulate({"datacenter": "lab", "hosts": hosts}, speed=1) as dc:
        dc.serve_commands()
        addresses = find("lab").addresses
        calls = [
            (addresses["vrm"], "/fusion.v1.Vrm/GetStatus"),
            (addresses["bmc"], "/fusion.v1.Time/GetTime"),
        ]
        assert statuses(NOBODY, *calls) == grpc.StatusCode.PERMISSION_DENIED.name
        assert statuses(0, *calls) == "OK"


@needs_root
@pytest.mark.parametrize(("is_public", "line"), [(False, b""), (True, b"hello\n")])
def test_a_forwarder_lends_other_users_no_rights(is_public: bool, line: bytes) -> None:
    async def play() -> bytes:
        (_server, target), address = await greeter(b"hello"), free_address()
        await Forwarders(is_public=lambda _: is_public).listen({address: target})
        host, port = address.split(":")
        client = socket_of(NOBODY)
        client.connect((host, int(port)))
        reader, writer = await asyncio.open_connection(sock=client)
        with closing(writer):
            return await reader.readline()

    assert asyncio.run(play()) == line
