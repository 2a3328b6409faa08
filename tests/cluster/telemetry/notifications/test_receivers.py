"""Webhooks and syslog servers, on loopback."""

from __future__ import annotations

import asyncio
import codecs
import shutil
import socket
import subprocess
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

import pytest

from cluster.rpc.alarms import alarm_row
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.telemetry.notifications import forwarding, syslog
from cluster.telemetry.notifications.notification import (
    AlarmChangeKind,
    Notification,
    notifications,
)
from cluster.telemetry.notifications.receiver import NotDelivered, Receiver, Rejected
from cluster.telemetry.notifications.syslog import Syslog, syslog_message
from cluster.telemetry.notifications.webhook import Webhook
from fusion.errors import InvalidInput
from tests.support.launches.live_launch import eventually, free_address
from tests.support.launches.local_pods import port_of
from tests.support.monitoring.alarm_receivers import (
    close_at_once,
    datagram_socket,
    read_a_part,
    read_all,
    stream_server,
    web_server,
)

DEAD = pb.Alarm(
    serial=1, name="host.dead", number="15.1", level=1, host="cna-02", message='is "dead"]\n<b>'
)
OVER = pb.Alarm(serial=2, name="vrm.restarted", level=4, cleared_s=3.0)


def notification(
    alarm: pb.Alarm = DEAD, change: AlarmChangeKind = AlarmChangeKind.RAISED
) -> Notification:
    return Notification("démo", change, alarm_row(alarm))


def test_a_webhook_gets_documents() -> None:
    with web_server() as server:
        Webhook(f"{server.url}/a b?token=x").send(notification())
        document = server.documents.get(timeout=60)
        assert (document["datacenter"], document["change"]) == ("démo", "raised")
        assert document["alarm"]["message"] == DEAD.message
        assert server.paths == ["/a%20b?token=x"]


@pytest.mark.parametrize(
    ("status", "error"),
    [(302, Rejected), (404, Rejected), (429, NotDelivered), (503, NotDelivered)],
)
def test_answers_decide_on_another_attempt(status: int, error: type[Exception]) -> None:
    with web_server() as server:
        server.statuses = [status]
        with pytest.raises(error, match=str(status)):
            Webhook(server.url).send(notification())
        assert server.paths == ["/"]  # a redirection is not followed


def test_a_message_of_syslog_is_one_line() -> None:
    now = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
    assert syslog_message(notification(), now).decode() == (
        "<130>1 2026-01-02T03:04:05.000+00:00 d-mo fusion - raised "
        '[alarm@32473 serial="1" name="host.dead" number="15.1" level="critical" host="cna-02"] '
        'is "dead"] <b>'
    )
    cleared = syslog_message(notification(change=AlarmChangeKind.CLEARED), now)
    assert cleared.startswith(b"<134>1 ")
    assert b'host="a\\"\\]"' in syslog_message(notification(pb.Alarm(host='a"]')), now)


def test_text_that_is_not_ascii_has_a_byte_order_mark() -> None:
    now = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
    message = syslog_message(notification(pb.Alarm(host="数-1", message="数据中心")), now)
    data, _, text = message.partition(b"] ")
    assert text == codecs.BOM_UTF8 + "数据中心".encode()
    assert data.endswith('host="数-1"'.encode())


def test_syslog_is_sent_over_udp_and_tcp() -> None:
    with datagram_socket() as receiver:
        Syslog(f"127.0.0.1:{receiver.getsockname()[1]}").send(notification())
        assert receiver.recv(4096).startswith(b"<130>1 ")
    with stream_server(read_all) as (address, taken):
        Syslog(address).send(notification())
        length, _, message = taken.get(timeout=30).partition(b" ")
        assert int(length) == len(message)


@pytest.mark.parametrize("manners", [(), (close_at_once,), (read_a_part,)])
def test_a_syslog_server_that_reads_nothing_has_not_taken_an_alarm(
    manners: tuple[Callable[[socket.socket], bytes], ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(syslog, "TIME_LIMIT_S", 0.5)
    with stream_server(*manners) as (address, _), pytest.raises(NotDelivered):
        Syslog(address).send(notification())


def test_alarms_that_a_syslog_server_lost_are_sent_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(forwarding, "FIRST_RETRY_S", 0.001)
    with stream_server(close_at_once, read_a_part, *[read_all] * 3) as (address, taken):
        asyncio.run(forwarded((DEAD, OVER), Syslog(address)))
        read = [taken.get(timeout=30) for _ in range(5)]
    assert [b'serial="1"' in each for each in read] == [False, False, True, False, False]
    assert [b'serial="2"' in each for each in read[3:]] == [True, True]


RSYSLOG = """
module(load="imtcp") module(load="imudp")
input(type="imtcp" address="127.0.0.1" port="{port}")
input(type="imudp" address="127.0.0.1" port="{port}")
template(name="parts" type="string"
    string="%syslogseverity-text%|%app-name%|%msgid%|%structured-data%|%msg%\n")
action(type="omfile" file="{file}" template="parts" asyncWriting="off")
"""


@pytest.mark.skipif(shutil.which("rsyslogd") is None, reason="no rsyslogd on this machine")
@pytest.mark.parametrize("protocol", ["udp", "tcp"])
def test_rsyslog_reads_every_part(protocol: str, tmp_path: Path) -> None:
    port, file = port_of(free_address()), tmp_path / "taken"
    settings = tmp_path / "rsyslog.conf"
    settings.write_text(RSYSLOG.format(port=port, file=file), encoding="utf-8")
    command = ["rsyslogd", "-n", "-f", str(settings), "-i", str(tmp_path / "pid")]
    alarm = pb.Alarm(serial=7, level=2, name="vm.halted", host="数-1", message="主机 1 停机")
    receiver = Syslog(f"{protocol}://127.0.0.1:{port}")

    def taken() -> str:
        with suppress(NotDelivered):
            receiver.send(notification(alarm))
        return file.read_text(encoding="utf-8") if file.exists() else ""

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            line, *_ = eventually("a message at rsyslogd", taken).splitlines()
        finally:
            server.terminate()
    severity, program, change, data, text = line.split("|")
    assert (severity, program, change) == ("err", "fusion", "raised")
    assert 'host="数-1"' in data
    assert text.lstrip("\ufeff") == "主机 1 停机"


@pytest.mark.parametrize(
    "url", ["", "example.org", "ftp://a", "http://", "http://a:x", "http://[a", "http://a:0"]
)
def test_addresses_that_are_none_are_refused(url: str) -> None:
    with pytest.raises(InvalidInput, match="is not"):
        Webhook(url)
    with pytest.raises(InvalidInput, match="is not"):
        Syslog(f"{url}/path")


def test_a_password_is_not_accepted_in_a_url() -> None:
    with pytest.raises(InvalidInput, match="remove the user name and password") as refused:
        Webhook("http://ada:secret@localhost/")
    assert "secret" not in str(refused.value)


def test_an_alarm_that_ended_meanwhile_is_raised_and_cleared() -> None:
    def changes(alarm: pb.Alarm, *, new: bool) -> list[str]:
        return [each.change.value for each in notifications("demo", alarm, new=new)]

    assert changes(OVER, new=True) == ["raised", "cleared"]
    assert changes(OVER, new=False) == ["cleared"]
    assert changes(DEAD, new=True) == ["raised"]
    assert changes(DEAD, new=False) == ["updated"]


class Moody:
    """Receiver that fails in turns, and refuses alarm 2 for good."""

    name = "moody"

    def __init__(self) -> None:
        self.taken: list[tuple[int, str]] = []
        self.down = True

    def send(self, sent: Notification) -> None:
        self.down = not self.down
        if not self.down:
            raise NotDelivered("busy")
        if sent.alarm["serial"] == 2:
            raise Rejected("never")
        self.taken.append((sent.alarm["serial"], sent.change.value))


async def forwarded(
    alarms: Sequence[pb.Alarm],
    receiver: Receiver,
    wanted: Callable[[pb.Alarm], bool] = lambda _: True,
) -> list[str]:
    """Forward changes, and return the sentences about failures."""

    async def changes() -> AsyncIterator[pb.Alarm]:
        for alarm in alarms:
            yield alarm

    reports = list[str]()
    await forwarding.forward(
        "demo",
        changes(),
        receiver,
        wanted=wanted,
        report=reports.append,
        delivered=lambda _: None,
    )
    return reports


def test_changes_arrive_in_order_though_a_receiver_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(forwarding, "FIRST_RETRY_S", 0.001)
    gone = pb.Alarm(serial=1, name="host.dead", level=1, cleared_s=9.0)
    minor = pb.Alarm(serial=3, name="vm.halted", level=3)

    receiver = Moody()
    alarms = (DEAD, minor, OVER, DEAD, gone)
    reports = asyncio.run(forwarded(alarms, receiver, lambda alarm: alarm.level != 3))
    assert receiver.taken == [(1, "raised"), (1, "updated"), (1, "cleared")]
    assert sum("rejected alarm 2" in each for each in reports) == 2
    assert "moody is accepting alarms again" in reports
