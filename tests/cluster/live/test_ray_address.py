"""Address of a Ray cluster: options, environment, address files and tokens."""

from __future__ import annotations

import os
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread

import grpc
import pytest

from cluster.live.launch import ray_address, ray_token
from cluster.live.launch.ray_address import RayAddress, probe, resolve
from fusion.errors import InvalidInput, Refused


@pytest.fixture(autouse=True)
def no_ray_around(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in os.environ if name.startswith("RAY_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("RAY_TMPDIR", str(tmp_path))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(ray_token, "version", lambda _: "2.60.0")


@pytest.mark.parametrize(
    ("other", "is_same"),
    [("localhost:6379", True), ("127.0.0.2:6379", True), ("127.0.0.1:6380", False), ("", False)],
)
def test_a_head_can_have_several_names(other: str, is_same: bool) -> None:
    assert ray_address.is_same("127.0.0.1:6379", other) is is_same


def leave_address_file(tmp_path: Path, address: str) -> Path:
    file = tmp_path / "ray" / "ray_current_cluster"
    file.parent.mkdir()
    file.write_text(address)
    return file


def test_the_option_wins_over_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    assert resolve(None) is None
    monkeypatch.setenv("RAY_ADDRESS", "10.0.0.1:6379")
    assert resolve(None) == RayAddress("10.0.0.1:6379", "RAY_ADDRESS")
    assert resolve("10.0.0.2:6380") == RayAddress("10.0.0.2:6380", "--ray-address")
    assert resolve("local") is None


@pytest.mark.parametrize("wrong", ["ray://10.0.0.1:10001", "here", "10.0.0.1:", "10.0.0.1:99999"])
def test_what_is_no_address_is_refused(wrong: str) -> None:
    with pytest.raises(InvalidInput, match="expected host:port"):
        resolve(wrong)


def test_an_address_file_counts_only_where_it_is_asked_for(tmp_path: Path) -> None:
    leave_address_file(tmp_path, "127.0.0.1:1")
    assert resolve(None) is None


def test_auto_without_a_file_is_refused() -> None:
    with pytest.raises(Refused, match="there is no record of a Ray cluster here"):
        resolve("auto")


def test_a_stale_address_file_is_named(tmp_path: Path) -> None:
    file = leave_address_file(tmp_path, "127.0.0.1:1")
    stale = resolve("auto")
    assert stale is not None
    with pytest.raises(Refused, match=f"127.0.0.1:1 .*{file}; that file is stale"):
        probe(stale)


def test_an_address_where_nothing_listens_is_refused() -> None:
    with pytest.raises(Refused, match=r"connection refused.*came from --ray-address"):
        probe(RayAddress("127.0.0.1:1", "--ray-address"))


def test_a_listener_that_is_no_ray_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ray_address, "ANSWER_S", 0.2)
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        server.listen()
        with pytest.raises(Refused, match="no Ray"):
            probe(RayAddress(f"127.0.0.1:{server.getsockname()[1]}", "RAY_ADDRESS"))


def test_a_grpc_server_of_something_else_is_refused() -> None:
    server = grpc.server(ThreadPoolExecutor(1))
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        with pytest.raises(Refused, match="no Ray"):
            probe(RayAddress(f"127.0.0.1:{port}", "--ray-address"))
    finally:
        server.stop(None).wait()


def test_a_web_server_is_refused() -> None:
    server = HTTPServer(("127.0.0.1", 0), BaseHTTPRequestHandler)
    thread = Thread(target=server.serve_forever, args=(0.01,))
    thread.start()
    try:
        with pytest.raises(Refused, match="no Ray"):
            probe(RayAddress(f"127.0.0.1:{server.server_port}", "--ray-address"))
    finally:
        server.shutdown()
        thread.join()
        server.server_close()


class Guarded(grpc.GenericRpcHandler):
    """Responds like a Ray cluster that requires a token; without one, it accepts all clients."""

    def __init__(self, token: str) -> None:
        self._token = token

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler[bytes, bytes]:
        def answer(_: bytes, context: grpc.ServicerContext) -> bytes:
            given = dict(context.invocation_metadata()).get("authorization")
            if self._token and given != f"Bearer {self._token}":
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "InvalidAuthToken")
            return b""

        return grpc.unary_unary_rpc_method_handler(answer)


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[str]:
    """Yield the address of a cluster that requires the token in the parameter."""
    server = grpc.server(ThreadPoolExecutor(1), handlers=[Guarded(request.param)])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    yield f"127.0.0.1:{port}"
    server.stop(None).wait()


guarded = pytest.mark.parametrize("cluster", ["sesame"], indirect=True)


@pytest.mark.parametrize("cluster", [""], indirect=True)
def test_a_cluster_without_tokens_asks_for_none(cluster: str) -> None:
    assert not probe(RayAddress(cluster, "--ray-address")).asks_for_token


@guarded
@pytest.mark.parametrize(
    ("environment", "remedy"),
    [
        ({}, "set RAY_AUTH_MODE=token here as well, and put its token"),
        ({"RAY_AUTH_MODE": "disabled", "RAY_AUTH_TOKEN": "sesame"}, "set RAY_AUTH_MODE=token"),
        ({"RAY_AUTH_TOKEN": "sesame"}, "set RAY_AUTH_MODE=token here as well$"),
        ({"RAY_AUTH_MODE": "token"}, "there is none on this machine"),
        ({"RAY_AUTH_MODE": "token", "RAY_AUTH_TOKEN": "barley"}, "on this machine was rejected"),
    ],
)
def test_who_would_not_be_let_in_is_told_at_once(
    cluster: str, environment: dict[str, str], remedy: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    with pytest.raises(Refused, match=f"requires a token; .*{remedy}") as refused:
        probe(RayAddress(cluster, "--ray-address"))
    assert "barley" not in str(refused.value)
    assert "sesame" not in str(refused.value)


@guarded
@pytest.mark.parametrize("source", ["RAY_AUTH_TOKEN", "RAY_AUTH_TOKEN_PATH", "home"])
def test_the_token_is_found_where_ray_looks_for_it(
    cluster: str, source: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    file = tmp_path / (".ray/auth_token" if source == "home" else "token")
    file.parent.mkdir(exist_ok=True)
    file.write_text("sesame\n")
    if source != "home":
        monkeypatch.setenv(source, str(file) if source.endswith("PATH") else " sesame")
    monkeypatch.setenv("RAY_AUTH_MODE", "token")
    assert probe(RayAddress(cluster, "--ray-address")).asks_for_token


@guarded
def test_without_a_mode_the_token_goes_where_ray_would_send_it(
    cluster: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Clusters in Ray's own address file ask for a token; from Ray 2.61 on, all clusters do."""
    leave_address_file(tmp_path, cluster)
    monkeypatch.setenv("RAY_AUTH_TOKEN", "sesame")
    found = resolve("auto")
    assert found is not None
    assert probe(found).asks_for_token
    named = RayAddress(cluster, "--ray-address")
    with pytest.raises(Refused):
        probe(named)
    monkeypatch.setattr(ray_token, "version", lambda _: "2.61.0")
    assert probe(named).asks_for_token


@pytest.mark.parametrize(
    ("version", "mode", "asks"),
    [
        ("2.60.0", "", False),
        ("2.60.0", "token", True),
        ("2.61.0", "", True),
        ("2.61.0", "disabled", False),
    ],
)
@pytest.mark.parametrize("cluster", [""], indirect=True)
def test_a_cluster_with_certificates_is_taken_to_have_the_mode_of_its_clients(
    cluster: str, version: str, mode: str, asks: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ray_token, "version", lambda _: version)
    monkeypatch.setenv("RAY_USE_TLS", "1")
    monkeypatch.setenv("RAY_AUTH_MODE", mode)
    assert probe(RayAddress(cluster, "--ray-address")).asks_for_token == asks


@pytest.mark.parametrize("asked_for", [True, False])
def test_ray_has_the_mode_of_the_cluster(asked_for: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAY_AUTH_MODE", "disabled" if asked_for else "token")
    ray_token.use(asked_for=asked_for)
    assert ray_token.mode() == ("token" if asked_for else "disabled")


def test_a_ray_of_our_own_gets_a_token_of_its_own(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("RAY_AUTH_MODE", "disabled")
    monkeypatch.setenv("RAY_AUTH_TOKEN", "sesame")
    monkeypatch.setenv("RAY_AUTH_TOKEN_PATH", str(tmp_path / "token"))
    tokens = set()
    for _ in range(2):
        ray_token.protect_ray_of_our_own()
        assert ray_token.mode() == "token"
        tokens.add(ray_token.found())
    assert len(tokens - {"sesame"}) == 2
    assert not (tmp_path / ".ray").exists()
