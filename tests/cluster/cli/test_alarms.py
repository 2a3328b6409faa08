"""Alarms from the command line, with the real service of the VRM."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.api.worlds.remote import connect
from cluster.cli.resources.alarm_forwarding import forward_until_interrupted
from cluster.live.run.run_state import find
from cluster.live.servers.alarm_forwarder import forward_all
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.telemetry.notifications.webhook import Webhook
from fusion.settings.alarm_receivers import AlarmReceivers
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run
from tests.support.monitoring.alarm_receivers import web_server
from tests.support.monitoring.served_alarms import ServedAlarms


@pytest.fixture(autouse=True)
def _served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    monkeypatch.setenv("LOGNAME", "ada")
    with ServedVrm(add_others=ServedAlarms(tmp_path).add_to) as server:
        a_run("demo", server.port, tmp_path / "run-1")
        yield


def test_active_alarms_are_listed_with_their_text_as_it_is(fusion: Fusion) -> None:
    heading, line = fusion("alarm", "list").out.splitlines()
    assert heading.split()[:6] == ["SERIAL", "RAISED", "LEVEL", "ALARM", "OBJECT", "STATUS"]
    assert line.split()[:6] == ["1", "0:00:07.0", "critical", "host.dead", "cna-02", "active"]
    assert "[b]dead[/b]" in line
    assert "\x1b" not in line + fusion("alarm", "show", "1").out
    found = fusion("alarm", "list", "--all", "--json").document
    assert [alarm["name"] for alarm in found["alarms"]] == ["vrm.restarted", "vm.held", "host.dead"]
    assert found["total"] == 3


@pytest.mark.parametrize(
    ("conditions", "serials"),
    [
        (["--all", "--level", "Critical"], [1]),
        (["--all", "--level", "minor", "--level", "major"], [4, 2]),
        (["--all", "--about", "web-07"], [2]),
        (["--all", "--about", "i-00000007"], [2]),
        (["--all", "--name", "v*"], [4, 2]),
        (["--all", "--last", "1"], [4]),
        (["--about", "web-07"], []),
    ],
)
def test_conditions_select_alarms(
    fusion: Fusion, conditions: list[str], serials: list[int]
) -> None:
    found = fusion("alarm", "list", *conditions, "--json").document["alarms"]
    assert [alarm["serial"] for alarm in found] == serials


def test_an_alarm_is_acknowledged_and_then_cleared_by_hand(fusion: Fusion) -> None:
    assert fusion("alarm", "acknowledge", "1").out == "1 host.dead cna-02: acknowledged\n"
    assert "Acknowledged  0:00:07.0 by ada" in fusion("alarm", "show", "1").out
    assert fusion("alarm", "clear", "--all").out == "1 host.dead cna-02: cleared\n"
    assert fusion("alarm", "clear", "--all").out == "No active alarms.\n"
    assert fusion("alarm", "list").out == "No active alarms.\n"
    assert fusion("alarm", "list", "--name", "vm.*").out == "No matching active alarms.\n"
    row = fusion("alarm", "show", "1", "--json").document
    assert (row["cleared_by"], row["acknowledged_by"], row["cleared_s"]) == ("ada", "ada", 7.0)


def test_thresholds_are_changed_one_by_one(fusion: Fusion) -> None:
    before = fusion("alarm", "threshold", "cluster.cpu-usage").out.splitlines()[1]
    assert before.split("  ")[0] == "cluster.cpu-usage"
    assert before.split()[1:] == ["-", "95", "%", "-", "-", "1", "%"]
    changed = fusion(
        "alarm", "threshold", "cluster.cpu-usage", "--major", "none", "--minor", "80%", "--json"
    )
    (row,) = changed.document["thresholds"]
    assert (row["major_percent"], row["minor_percent"]) == (None, 80.0)
    assert (row["warning_percent"], row["offset_percent"]) == (None, 1.0)
    assert fusion("alarm", "threshold", "--json").document["thresholds"][0] == row


@pytest.mark.parametrize(
    ("words", "answer"),
    [
        ("show 99", "alarm 99 not found"),
        (f"show {2**63 - 1}", "alarm 9223372036854775807 not found"),
        (f"show {2**63}", "9223372036854775808 is out of range; must be between"),
        (f"clear {2**70}", "is out of range; must be between"),
        (f"list --last {2**32}", "4294967296 is out of range; must be between"),
        ("acknowledge 1 99", "alarm 99 not found"),
        ("acknowledge 1 2", "alarm 2 (vm.held) is already cleared"),
        ("clear 2", "alarm 2 (vm.held) is already cleared"),
        ("clear", "SERIAL: specify one or more alarms, or use --all"),
        ("clear 1 --all", "SERIAL: specify one or more alarms, or use --all"),
        ("list --level high", "--level: 'high' is not one of critical, major, minor, warning"),
        ("threshold --major 80", "ALARM: specify the alarm"),
        ("threshold host.dead --major 80", "usage alarm 'host.dead' not found"),
        ("threshold host.cpu-usage --major lots", "--major: 'lots' is not a percentage"),
        (
            "threshold host.cpu-usage --major 101",
            "major: must be above 0 and at most 100 percent, not 101",
        ),
        (
            "threshold host.cpu-usage --major 70 --minor 80",
            "must be below the major threshold of 70 %",
        ),
        ("threshold host.cpu-usage --offset 11", "offset: 11 is not between 0 and 10 percent"),
    ],
)
def test_mistakes_change_nothing(fusion: Fusion, words: str, answer: str) -> None:
    refused = fusion("alarm", *words.split())
    assert refused.code == 2
    assert answer in " ".join(refused.err.split())
    assert fusion("alarm", "show", "1", "--json").document["acknowledged_s"] is None


def test_active_alarms_and_changes_are_forwarded() -> None:
    with web_server() as server:

        async def received() -> tuple[int, str]:
            document = await asyncio.to_thread(server.documents.get, timeout=60)
            return document["alarm"]["serial"], document["change"]

        async def scenario() -> None:
            receivers = [Webhook(server.url)]
            forwarding = asyncio.create_task(
                forward_until_interrupted("demo", receivers, (), json=True)
            )
            assert await received() == (1, "raised")
            async with connect("demo") as client:
                await AlarmsStub(client.channel).ClearAlarms(pb.AlarmsOrder(serials=[1]))
            assert await received() == (1, "cleared")
            forwarding.cancel()

        asyncio.run(scenario())


def test_receivers_of_a_datacenter_file_get_what_they_have_not_got() -> None:
    """Their process is started again, and then sends at most the last change twice."""
    run = find("demo")
    Path(run.folder).mkdir()
    with web_server() as server:

        async def received(last: tuple[int, str]) -> list[tuple[int, str]]:
            """Run the process until the receiver got the ``last`` of the changes, return all."""
            receivers, found = AlarmReceivers(webhooks=(server.url,)), list[tuple[int, str]]()
            forwarding = asyncio.create_task(forward_all(run, receivers))
            while last not in found:
                document = await asyncio.to_thread(server.documents.get, timeout=20)
                found.append((document["alarm"]["serial"], document["change"]))
            forwarding.cancel()
            await asyncio.gather(forwarding, return_exceptions=True)
            return found

        async def scenario() -> None:
            cleared = [(2, "raised"), (2, "cleared"), (4, "raised"), (4, "cleared")]
            assert await received((4, "cleared")) == [(1, "raised"), *cleared]
            async with connect("demo") as client:
                await AlarmsStub(client.channel).ClearAlarms(pb.AlarmsOrder(all=True))
            again = await received((1, "cleared"))
            assert again[-2:] == [(1, "raised"), (1, "cleared")]
            assert again[:-2] in ([], cleared[2:])

        asyncio.run(scenario())


def test_forwarding_needs_a_receiver(fusion: Fusion) -> None:
    refused = fusion("alarm", "forward")
    assert (refused.code, "specify a receiver" in refused.err) == (2, True)


def test_the_status_counts_the_active_alarms(fusion: Fusion) -> None:
    assert "alarms: 1 active;" in fusion("status").out
    assert fusion("status", "--json").document["alarms"] == {"host.dead": 1}
