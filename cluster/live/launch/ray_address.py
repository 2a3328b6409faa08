"""Choice of the Ray that a launch uses: its own, or an existing cluster, which is checked."""

from __future__ import annotations

import os
import socket
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

import grpc

from cluster.live.launch import ray_token
from cluster.live.run.machine import is_here
from cluster.system.features import Feature, obstacle_to_ray
from fusion.errors import InvalidInput, Refused

#: Time limits for a connection, and for the answer of the program that listens there: Ray may be
#: slow on a busy machine.
PROBE_S, ANSWER_S = 2.0, 15.0
_IS_ALIVE = "/ray.rpc.NodeInfoGcsService/CheckAlive"
_NO_ANSWER = (
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.UNKNOWN,  # an HTTP response without gRPC
    grpc.StatusCode.UNIMPLEMENTED,  # a gRPC server that is not Ray
)
_GIVE_TOKEN = (
    "put its token in RAY_AUTH_TOKEN or ~/.ray/auth_token ('ray get-auth-token' on the head node "
    "prints it)"
)
_REMEDY = "start the cluster, correct the address, or remove it to use only this machine"


class RaySilent(Refused):
    """No Ray answers at an address."""


@dataclass(frozen=True, slots=True)
class RayAddress:
    """Address of a cluster; ``origin`` names its source in messages.

    ``found``: read from Ray's own file. ``asks_for_token``: the cluster requires a token.
    """

    address: str
    origin: str
    found: bool = False
    asks_for_token: bool = False


def resolve(option: str | None) -> RayAddress | None:
    """Return the cluster that ``option`` or RAY_ADDRESS names; None: a new Ray for this launch.

    The address file of a Ray that ran on this machine is used for 'auto' only. Raises
    ``InvalidInput`` for an invalid address, ``Refused`` where 'auto' finds none.
    """
    variable = os.environ.get("RAY_ADDRESS", "")
    given, origin = (option, "--ray-address") if option else (variable, "RAY_ADDRESS")
    if not given or given == "local":
        return None
    Feature.RAY_CLUSTERS.require(origin)
    if obstacle := obstacle_to_ray():
        raise Refused(f"{origin}: {obstacle}; remove it")
    found = given == "auto"
    if found:
        file = address_file()
        try:
            given = file.read_text(encoding="ascii").strip()
        except OSError, ValueError:
            raise Refused(
                f"{origin} is 'auto', but there is no record of a Ray cluster here ({file}); "
                f"{_REMEDY}"
            ) from None
        origin = f"{origin} 'auto', read from {file}"
    host, _, port = given.rpartition(":")
    if "://" in given or not host or not port.isdecimal() or not 0 < int(port) < 65536:
        raise InvalidInput(
            f"{origin}: {given!r} is not a Ray cluster address; expected host:port, for example "
            "10.0.0.1:6379"
        )
    return RayAddress(given, origin, found)


def is_same(one: str, other: str) -> bool:
    """Return whether two addresses lead to one cluster; its head may have several names."""

    def ends(address: str) -> set[tuple[str, str]]:
        host, _, port = address.rpartition(":")
        try:
            found = {str(each[4][0]) for each in socket.getaddrinfo(host.strip("[]"), None)}
        except OSError:
            return set()
        return {("" if is_here(each) else each, port) for each in found}

    return one == other or bool(one and other and ends(one) & ends(other))


def address_file() -> Path:
    """Return the file in which Ray records the cluster last started on this machine."""
    base = os.environ.get("RAY_TMPDIR")
    if base is None:
        base = os.environ.get("TMPDIR")
    return Path(base or "/tmp") / "ray" / "ray_current_cluster"


def probe(where: RayAddress) -> RayAddress:
    """Check that a Ray at this address accepts this launch; return ``where`` with its token mode.

    Raises ``Refused``, after a few seconds at most.
    """
    host, _, port = where.address.rpartition(":")
    try:
        socket.create_connection((host.strip("[]"), int(port)), timeout=PROBE_S).close()
    except OSError as error:
        reason = error.strerror or "no response"
        raise _silent(where, reason.lower()) from error
    if os.environ.get("RAY_USE_TLS") == "1":
        # Further checks would need Ray's own certificates.
        usual = "token" if ray_token.is_default() else "disabled"
        return replace(where, asks_for_token=(ray_token.mode() or usual) == "token")
    # The response shows whether the listening server is Ray, and whether it needs a token.
    answer = _answer(where, "")
    if answer in _NO_ANSWER:
        raise _silent(where, "another program is listening there")
    if answer is not grpc.StatusCode.UNAUTHENTICATED:
        return where
    _check_token(where)
    return replace(where, asks_for_token=True)


def _answer(where: RayAddress, token: str) -> grpc.StatusCode:
    """Return the status code of a liveness check with ``token``."""
    channel = grpc.insecure_channel(where.address, options=(("grpc.enable_http_proxy", 0),))
    metadata = (("authorization", f"Bearer {token}"),) if token else ()
    try:
        is_alive: Callable[..., bytes] = channel.unary_unary(_IS_ALIVE)
        is_alive(b"", timeout=ANSWER_S, metadata=metadata)
    except grpc.RpcError as error:
        code: grpc.StatusCode = error.code()
        return code
    finally:
        channel.close()
    return grpc.StatusCode.OK


def _check_token(where: RayAddress) -> None:
    """Check that Ray will send the right token. Raises ``Refused`` with the missing settings.

    Without RAY_AUTH_MODE, the token is sent only to clusters that Ray finds itself, or by versions
    that do so by default, so that no other server receives it.
    """
    token, mode = ray_token.found(), ray_token.mode()
    if not mode and ((where.found and token) or ray_token.is_default()):
        mode = "token"
    missing = []
    if mode != "token":
        missing.append("set RAY_AUTH_MODE=token here as well")
    if not ray_token.is_of_kubernetes():
        if not token:
            missing.append(f"{_GIVE_TOKEN}; there is none on this machine")
        elif not missing and _answer(where, token) is grpc.StatusCode.UNAUTHENTICATED:
            missing.append(f"{_GIVE_TOKEN}; the one on this machine was rejected")
    if missing:
        raise Refused(
            f"the Ray cluster at {where.address} (from {where.origin}) requires a "
            f"token; {', and '.join(missing)}"
        )


def is_loopback_only(where: RayAddress) -> bool:
    """Return whether the cluster listens on loopback only.

    Ray replaces a loopback address by the machine's external one, and would wait there forever.
    """
    host, _, port = where.address.rpartition(":")
    if host not in ("127.0.0.1", "localhost"):
        return False
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as outward:
        try:
            outward.connect(("192.0.2.1", 1))  # sends nothing, only selects a local address
            address = outward.getsockname()[0]
            socket.create_connection((address, int(port)), timeout=PROBE_S).close()
        except OSError:
            return True
    return False


def _silent(where: RayAddress, reason: str) -> RaySilent:
    stale = "; that file is stale, remove it or" if "read from" in where.origin else ";"
    return RaySilent(
        f"no Ray cluster is responding at {where.address} ({reason}); the address came from "
        f"{where.origin}{stale} {_REMEDY}"
    )
