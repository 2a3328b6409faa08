"""The log has each accepted change once, as it was sent, and nothing else."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

import grpc
import pytest

from cluster.roles.vrm.request_log import log as request_log
from cluster.roles.vrm.request_log import methods
from cluster.roles.vrm.wiring import Wiring
from cluster.rpc.v1 import (
    accounts_pb2,
    accounts_pb2_grpc,
    balancing_pb2,
    balancing_pb2_grpc,
    vrm_pb2,
)
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.parties import VRM
from cluster.simulated.network.serving import Handlers
from cluster.simulated.world.world import SimulatedWorld
from tests.support.worlds.logged_requests import logged_requests
from tests.support.worlds.small_worlds import small_datacenter

Operator = Callable[[grpc.aio.Channel], Awaitable[object]]


def log_of(
    *operators: Operator, restart: bool = False, standby: bool = False
) -> list[request_log.AcceptedRequest]:
    """Return the log after ``operators`` have sent their requests to a VRM, one after the other.

    It is restarted before the last one, or its ``standby`` takes over.
    """
    datacenter = replace(small_datacenter(), standby_vrm=standby)
    with SimulatedWorld(datacenter, seed=1, log_requests=True) as world:
        world.launch()
        world.run_until(10.0)
        for number, operator in enumerate(operators, start=1):
            if restart and number == len(operators):
                world.kill_vrm()
                if not standby:
                    world.run(world.start_vrm())
                world.run_until(world.loop.now_s + 10.0)  # its hosts report their VMs
            world.run(as_coroutine(operator(world.network("operator").channel(VRM))))
        return logged_requests(world)


async def as_coroutine(work: Awaitable[object]) -> object:
    return await work


def stop(vm: str, request_id: str = "") -> Operator:
    order = vrm_pb2.VmOrder(request_id=request_id, vm=vm)
    return lambda channel: VrmStub(channel).StopVm(order)


async def refused(channel: grpc.aio.Channel) -> None:
    with pytest.raises(grpc.aio.AioRpcError):
        await VrmStub(channel).StopVm(vrm_pb2.VmOrder(vm="none"))


def test_a_change_is_logged_as_it_was_sent() -> None:
    (entry,) = log_of(stop("web-01", "first"))
    assert entry.method == "/fusion.v1.Vrm/StopVm"
    assert vrm_pb2.VmOrder.FromString(entry.message).vm == "web-01"
    assert vrm_pb2.Task.FromString(entry.answer).entity_name == "web-01"
    assert 10.0 <= entry.at_s < 10.1


def test_questions_refused_requests_and_secrets_are_not_logged() -> None:
    user = accounts_pb2.User(name="ada", digest=b"secret")

    def ask(channel: grpc.aio.Channel) -> Any:
        return VrmStub(channel).GetStatus(vrm_pb2.GetStatusRequest())

    def save_user(channel: grpc.aio.Channel) -> Any:
        request = accounts_pb2.SaveUserRequest(user=user, added=True)
        return accounts_pb2_grpc.AccountsStub(channel).SaveUser(request)

    assert log_of(ask, refused, save_user) == []


@pytest.mark.parametrize("standby", [False, True])
def test_repetitions_count_once_even_after_a_restart(standby: bool) -> None:
    one = stop("web-01", "one")
    entries = log_of(one, one, stop("web-02"), one, restart=True, standby=standby)
    assert [entry.number for entry in entries] == [1, 2]


@pytest.mark.parametrize("standby", [False, True])
def test_numbers_continue_after_a_restart(standby: bool) -> None:
    entries = log_of(stop("web-01"), stop("web-02"), restart=True, standby=standby)
    assert [entry.number for entry in entries] == [1, 2]


@pytest.mark.parametrize("standby", [False, True])
def test_the_oldest_entries_go_first(monkeypatch: pytest.MonkeyPatch, standby: bool) -> None:
    monkeypatch.setattr(request_log, "KEPT_BYTES", 600)
    entries = log_of(*(stop(f"web-{number:02d}") for number in range(1, 7)), standby=standby)
    assert [entry.number for entry in entries] == [5, 6]


def test_a_request_that_cannot_be_logged_is_answered(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its number is missing, as that of a request on a full disk is."""
    texts = iter(["one", object(), "three"])  # SQLite cannot store the second
    monkeypatch.setattr(request_log, "_request_id", lambda _: next(texts))
    entries = log_of(stop("web-01"), stop("web-02"), stop("web-03"))
    assert [entry.number for entry in entries] == [1, 3]


def test_settings_are_logged_with_their_values() -> None:
    request = balancing_pb2.ConfigureBalancingRequest(cluster="production")
    request.balancing.automation = "manual"
    request.mask.paths.append("balancing.automation")
    (entry,) = log_of(
        lambda channel: balancing_pb2_grpc.BalancingStub(channel).ConfigureBalancing(request)
    )
    assert balancing_pb2.ConfigureBalancingRequest.FromString(entry.message) == request


#: Messages of the datacenter's own parties: hosts, arrays, the gateway, and the other site.
OF_PARTIES = frozenset(
    methods._full_names(
        {
            "GroupCopies": "CheckCopy BeginCopy WriteCopy CompleteCopy",
            "NetworkUpdates": "ReadChanges",
            "Peers": "FindPeers",
            "Recoveries": "FollowGroups",
            "Registry": "Register Report",
            "ServiceReports": "ReadReport ReportServices",
            "SitePeer": "CompareSeats StoreGroup RemoveGroup",
            "TrafficReports": "ReportResults",
            "Vrm": "WakeForClient",
        }
    )
)


def test_every_method_of_the_vrm_is_in_one_table(monkeypatch: pytest.MonkeyPatch) -> None:
    """A new method fails here until somebody decides on it."""
    served = Handlers()

    def build(*args: Any, **kwargs: Any) -> None:
        plain(*args, **kwargs)
        args[0].register(served)

    plain = Wiring.__init__
    monkeypatch.setattr(Wiring, "__init__", build)
    log_of()
    tables = (methods.CHANGES, methods.QUESTIONS, methods.ACCOUNTS, OF_PARTIES)
    assert sorted(served.methods) == sorted(name for table in tables for name in table)
