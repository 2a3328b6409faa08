"""Reservations of shared volumes from the command line."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import shared_volumes_pb2 as pb
from cluster.rpc.v1.shared_volumes_pb2_grpc import ReservationsServicer
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run

Member = pb.ReservationEntry.Member


class FakeReservations(ReservationsServicer):
    """Has a reservation of a deleted VM; answers a command with its own fields."""

    @unary
    async def GetReservation(self, request: pb.GetReservationQuery) -> pb.ReservationEntry:
        return pb.ReservationEntry(
            name=request.volume,
            type=pb.RESERVATION_TYPE_WRITE_EXCLUSIVE,
            holder="i-00000001",
            members=[Member(vm="b", key=42, reads=True)],
        )

    @unary
    async def ChangeReservation(self, request: pb.ChangeReservationOrder) -> pb.ReservationEntry:
        member = Member(vm=request.vm, key=request.command.key)
        return pb.ReservationEntry(type=request.command.type, members=[member])


@pytest.fixture(autouse=True)
def _served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    with ServedVrm(add_others=lambda server: add_services(server, FakeReservations())) as server:
        a_run("demo", server.port, tmp_path / "run-1")
        yield


def test_keys_type_and_holder_are_shown(fusion: Fusion) -> None:
    first, _, row = fusion("volume", "reservation", "data").out.splitlines()
    assert first.startswith(
        "data: write-exclusive reservation, held by i-00000001, which no longer has"
    )
    assert row.split() == ["b", "0x2a", "no", "no", "yes"]


def test_a_command_has_its_key_and_type(fusion: Fusion) -> None:
    words = "data preempt b --key 0x2a --type exclusive-registered --json"
    shown = fusion("volume", "reservation", *words.split()).document
    assert (shown["type"], shown["members"][0]["key"]) == ("exclusive-registered", 42)


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("register", "VM: specify the VM"),
        ("register b --key 0", "--key: must be a number"),
        (f"register b --key {1 << 64}", "--key: must be a number"),
        ("preempt b --key no", "--key: must be a number from 0"),
        ("release b --key 1", "--key: only valid with"),
        ("--victim a", "--victim: only valid with preempt"),
    ],
)
def test_wrong_words_are_refused(fusion: Fusion, words: str, said: str) -> None:
    refused = fusion("volume", "reservation", "data", *words.split())
    assert (refused.code, said in refused.err) == (2, True)
