"""Live network: emulated time limits, mutual TLS beyond loopback, and ports that are taken."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import grpc
import pytest

from cluster.live.actors.power import LivePower
from cluster.live.network import network as live_network
from cluster.live.network.network import CHANNEL_OPTIONS, LiveNetwork
from cluster.live.network.tls import Tls, from_environment, needed_beyond_this_machine
from cluster.live.timing.clock import LiveClock
from cluster.rpc.services import add_services
from cluster.rpc.v1 import power_pb2, power_pb2_grpc
from cluster.runtime.parties import GATEWAY
from fusion.base.packet_loss import KEEPALIVE_S
from fusion.errors import FusionError, Refused
from tests.support.launches.live_launch import free_address
from tests.support.rpc.certificates import certificate
from tests.support.rpc.slow_link import slow_link

SPEED = 50.0


class Clockmaker(power_pb2_grpc.PowerServicer):
    """Returns the remaining time limit of each call, in whole seconds."""

    async def On(self, request: power_pb2.PowerRequest, context: Any) -> power_pb2.PowerReply:
        left_s = context.time_remaining()
        return power_pb2.PowerReply(incarnation=0 if left_s is None else round(left_s))

    async def Off(self, request: power_pb2.PowerRequest, context: Any) -> power_pb2.PowerReply:
        await asyncio.Event().wait()
        return power_pb2.PowerReply()

    async def Reset(self, request: power_pb2.PowerRequest, context: Any) -> power_pb2.PowerReply:
        await context.abort(grpc.StatusCode.NOT_FOUND, "no such clock")
        return power_pb2.PowerReply()


def register(server: grpc.aio.Server) -> None:
    add_services(server, Clockmaker())


def with_server(network: LiveNetwork, play: Callable[[LiveNetwork], Awaitable[Any]]) -> Any:
    async def run() -> Any:
        server = await network.serve(GATEWAY, register)
        try:
            return await play(network)
        finally:
            await network.close()
            await server.stop()

    return asyncio.run(run())


@pytest.fixture
def address() -> str:
    return free_address()


def test_the_gateway_sees_deadlines_in_emulated_seconds(address: str) -> None:
    async def play(_: LiveNetwork) -> list[int]:
        outside = LiveNetwork(lambda _: address)
        return [
            await LivePower(outside).on("a"),
            await LivePower(outside, timeout_s=100.0).on("a"),
        ]

    unlimited, limited = with_server(LiveNetwork(lambda _: address, LiveClock(0.0, SPEED)), play)
    assert unlimited == 0
    assert 4000 <= limited <= 5050  # on the wire, gRPC rounds 100 s and more up to whole seconds


def test_callers_wait_emulated_seconds(address: str) -> None:
    async def play(network: LiveNetwork) -> None:
        async with asyncio.timeout(20):  # wall-clock time: 25 emulated seconds are half a second
            with pytest.raises(FusionError, match="the BMC didn't respond in time"):
                await LivePower(network, timeout_s=25.0).off("a")

    with_server(LiveNetwork(lambda _: address, LiveClock(0.0, SPEED)), play)


def test_refusals_pass_through_the_scaled_context(address: str) -> None:
    async def play(network: LiveNetwork) -> None:
        with pytest.raises(FusionError, match="no such clock"):
            await LivePower(network).reset("a")

    with_server(LiveNetwork(lambda _: address, LiveClock(0.0, SPEED)), play)


def test_whoever_asks_often_whether_a_server_lives_is_not_cut_off(address: str) -> None:
    """By default a gRPC server accepts only three pings within five minutes."""
    pings_s = 4.5  # no client sends more than one a second
    impatient = [
        ("grpc.keepalive_time_ms", 1000),
        ("grpc.keepalive_permit_without_calls", 1),
        ("grpc.http2.max_pings_without_data", 0),
    ]

    async def play(_: LiveNetwork) -> None:
        async with grpc.aio.insecure_channel(address, options=impatient) as channel:
            unanswered = power_pb2_grpc.PowerStub(channel).Off(power_pb2.PowerRequest())
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(unanswered, timeout=pings_s)

    with_server(LiveNetwork(lambda _: address), play)


def test_a_silent_peer_is_given_up_in_time_in_both_worlds() -> None:
    options = dict(CHANNEL_OPTIONS)
    connected_ms = options["grpc.keepalive_time_ms"] + options["grpc.http2.ping_timeout_ms"]
    connecting_ms = options["grpc.min_reconnect_backoff_ms"]
    assert max(connected_ms, connecting_ms) < 1000 * KEEPALIVE_S


@pytest.mark.parametrize("idle_s", [0.0, 4.5])
def test_a_call_ends_when_its_peer_falls_silent_however_late(
    address: str, monkeypatch: pytest.MonkeyPatch, idle_s: float
) -> None:
    """It takes a sixth of the usual time here; with gRPC's defaults, a minute or more."""
    watched = ("grpc.keepalive_time_ms", "grpc.keepalive_timeout_ms", "grpc.http2.ping_timeout_ms")
    faster = [(name, value // 6 if name in watched else value) for name, value in CHANNEL_OPTIONS]
    monkeypatch.setattr(live_network, "CHANNEL_OPTIONS", faster)

    async def play(_: LiveNetwork) -> None:
        async with slow_link(address) as link, asyncio.timeout(30):
            network = LiveNetwork(lambda _: link.address)
            stub = power_pb2_grpc.PowerStub(network.channel("bmc"))
            await stub.On(power_pb2.PowerRequest())
            unanswered = asyncio.ensure_future(LivePower(network, timeout_s=3600.0).off("a"))
            await asyncio.sleep(idle_s)  # by default gRPC would stop after two pings without data
            link.fall_silent()
            with pytest.raises(FusionError, match="the BMC isn't responding"):
                await unanswered
            await network.close()

    with_server(LiveNetwork(lambda _: address), play)


def test_a_taken_port_is_told(address: str) -> None:
    async def play(network: LiveNetwork) -> None:
        with pytest.raises(FusionError, match=f"{address}: the port is in use"):
            await network.serve(GATEWAY, register)

    with_server(LiveNetwork(lambda _: address), play)


@pytest.fixture(scope="module")
def tls(tmp_path_factory: pytest.TempPathFactory) -> Tls:
    return certificate(tmp_path_factory.mktemp("tls"))


@pytest.fixture
def elsewhere(address: str) -> str:
    """Return an address of this machine that is not 127.0.0.1."""
    if not Path("/proc").exists():
        pytest.skip("only Linux has more than one loopback address")
    return address.replace("127.0.0.1", "127.0.0.2")


def test_beyond_loopback_both_sides_show_certificates(elsewhere: str, tls: Tls) -> None:
    async def play(network: LiveNetwork) -> int:
        with pytest.raises(FusionError, match="the BMC isn't responding"):
            plain = LiveNetwork(lambda _: elsewhere)
            await LivePower(plain, timeout_s=60.0).on("a")
        return await LivePower(network, timeout_s=100.0).on("a")

    assert with_server(LiveNetwork(lambda _: elsewhere, tls=tls), play) > 0


def test_a_connection_over_a_slow_link_is_made(elsewhere: str, tls: Tls) -> None:
    async def play(_: LiveNetwork) -> int:
        async with slow_link(elsewhere, delay_s=0.3) as link:
            network = LiveNetwork(lambda _: link.address, tls=tls)
            left_s = await LivePower(network, timeout_s=60.0).on("a")
            await network.close()
            return left_s

    assert with_server(LiveNetwork(lambda _: elsewhere, tls=tls), play) > 0


def test_a_stranger_with_a_certificate_of_another_authority_is_turned_away(
    elsewhere: str, tls: Tls, tmp_path: Path
) -> None:
    strange = certificate(tmp_path)
    impostor = Tls(ca=tls.ca, certificate=strange.certificate, key=strange.key)

    async def play(_: LiveNetwork) -> None:
        network = LiveNetwork(lambda _: elsewhere, tls=impostor)
        with pytest.raises(FusionError, match="the BMC isn't responding"):
            await LivePower(network, timeout_s=60.0).on("a")
        await network.close()

    with_server(LiveNetwork(lambda _: elsewhere, tls=tls), play)


def test_without_certificates_nothing_listens_beyond_loopback(elsewhere: str) -> None:
    network = LiveNetwork(lambda _: elsewhere)
    with pytest.raises(FusionError, match="needs mutual TLS"):
        asyncio.run(network.serve(GATEWAY, register))


def test_the_vrm_can_listen_in_public_as_well(address: str, elsewhere: str, tls: Tls) -> None:
    async def play(_: LiveNetwork) -> list[int]:
        inside = LivePower(LiveNetwork(lambda _: address), timeout_s=100.0)
        outside = LivePower(LiveNetwork(lambda _: elsewhere, tls=tls), timeout_s=100.0)
        return [await inside.on("a"), await outside.on("a")]

    both = LiveNetwork(lambda _: address, tls=tls, public_address=elsewhere)
    assert all(left > 0 for left in with_server(both, play))


def test_other_machines_need_tokens_and_certificates(
    monkeypatch: pytest.MonkeyPatch, tls: Tls
) -> None:
    monkeypatch.setenv("FUSION_TLS_CA", tls.ca)
    monkeypatch.setenv("FUSION_TLS_CERT", tls.certificate)
    monkeypatch.setenv("FUSION_TLS_KEY", tls.key)
    with pytest.raises(Refused, match="RAY_AUTH_MODE=token"):
        needed_beyond_this_machine(ray_asks_for_token=False)
    assert needed_beyond_this_machine(ray_asks_for_token=True) == tls


def test_missing_certificates_are_named(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    for name in ("CA", "CERT", "KEY"):
        monkeypatch.delenv(f"FUSION_TLS_{name}", raising=False)
    with pytest.raises(Refused, match="FUSION_TLS_CA is not set"):
        from_environment()
    monkeypatch.setenv("FUSION_TLS_CA", str(tmp_path / "ca.pem"))
    with pytest.raises(Refused, match=r"FUSION_TLS_CA: file .*ca.pem' not found"):
        from_environment()
