"""Forwarders lead connections to their present target, with TLS beyond loopback."""

from __future__ import annotations

import asyncio

import pytest

from cluster.live.network.forwarder import Forwarders
from fusion.errors import FusionError
from tests.support.launches.live_launch import free_address
from tests.support.rpc.certificates import signed_certificate

#: This machine, at an address that counts as another one.
ELSEWHERE = "127.0.0.2"


async def greeter(word: bytes, host: str = "127.0.0.1", **options) -> tuple[asyncio.Server, str]:
    async def greet(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(word + b"\n")
        await reader.read()
        writer.close()

    server = await asyncio.start_server(greet, host, 0, **options)
    return server, f"{host}:{server.sockets[0].getsockname()[1]}"


async def first_line(address: str) -> tuple[bytes, asyncio.StreamReader, asyncio.StreamWriter]:
    reader, writer = await asyncio.open_connection(*address.split(":"))
    return await reader.readline(), reader, writer


def test_a_new_target_breaks_connections_and_gets_the_next_ones() -> None:
    async def scenario() -> None:
        (_one, one), (_two, two) = await greeter(b"one"), await greeter(b"two")
        address, forwarders = free_address(), Forwarders()
        await forwarders.listen({address: ""})
        assert (await first_line(address))[0] == b""
        forwarders.follow({address: one})
        line, reader, _writer = await first_line(address)
        assert line == b"one\n"
        forwarders.follow({address: two})
        assert await reader.read() == b""
        assert (await first_line(address))[0] == b"two\n"
        with pytest.raises(FusionError, match=f"port {address.split(':')[1]} is in use"):
            await Forwarders().listen({address: ""})

    asyncio.run(scenario())


@pytest.mark.parametrize("same_authority", [True, False])
def test_other_machines_need_a_certificate_of_the_same_authority(tmp_path, same_authority) -> None:
    (tmp_path / "other").mkdir()
    ours = signed_certificate(tmp_path)
    theirs = ours if same_authority else signed_certificate(tmp_path / "other")

    async def scenario() -> bytes:
        _server, target = await greeter(b"far", ELSEWHERE, ssl=theirs.server_context())
        address = free_address()
        await Forwarders(ours).listen({address: target})
        return (await first_line(address))[0]

    assert asyncio.run(scenario()) == (b"far\n" if same_authority else b"")
