"""``alarm``: conditions that an operator should act on."""

from __future__ import annotations

import asyncio
import getpass
from collections.abc import Awaitable, Callable
from typing import Annotated, TypeVar

import typer

from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.alarm_rows import (
    about,
    alarm_columns,
    plain,
    status,
    threshold_columns,
    threshold_row,
)
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.alarms import LEVELS, alarm_row
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from fusion.errors import InvalidInput, NotFound
from fusion.units import parse_percent

_Value = TypeVar("_Value")

alarms = typer.Typer(help="Alarms, and the thresholds that raise some.", no_args_is_help=True)

#: Largest numbers that fit into requests.
_MOST, _LAST_SERIAL = 2**32 - 1, 2**63 - 1

Serials = Annotated[
    list[int] | None,
    typer.Argument(
        metavar="SERIAL...", min=0, max=_LAST_SERIAL, help="As 'fusion alarm list' shows them."
    ),
]
Levels = Annotated[
    list[str] | None,
    typer.Option("--level", metavar="LEVEL", help=f"{', '.join(LEVELS)}; can be repeated."),
]
All = Annotated[bool, typer.Option("--all", help="All active ones.")]


@alarms.command("list")
def list_alarms(
    *,
    everything: Annotated[bool, typer.Option("--all", help="Also those that are cleared.")] = False,
    levels: Levels = None,
    name: Annotated[
        str, typer.Option("--name", metavar="PATTERN", help="Only such alarms, as 'host.*'.")
    ] = "",
    of: Annotated[
        str, typer.Option("--about", metavar="NAME", help="Only those of a VM, host or cluster.")
    ] = "",
    last: Annotated[
        int,
        typer.Option(
            "--last", min=0, max=_MOST, metavar="N", help="Most alarms to show; 0 shows all."
        ),
    ] = 50,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List the active alarms, the latest first."""
    query = pb.ListAlarmsQuery(
        status=pb.ALARM_STATUS_ANY if everything else pb.ALARM_STATUS_ACTIVE,
        levels=[_level(word) for word in levels or ()],
        name=name,
        about=of,
        limit=last,
    )
    answer = ask(datacenter, lambda client: client.call(_stub(client).ListAlarms, query))
    rows = [alarm_row(alarm) for alarm in answer.alarms]
    if json:
        output.document({"alarms": rows, "total": answer.total})
        return
    such = "such " if levels or name or of else ""
    empty = f"There were no {such}alarms." if everything else f"No {such}alarm is active."
    tables.show(output.console(), alarm_columns(rows), empty)
    if answer.total > len(rows):
        output.note(f"{answer.total - len(rows)} earlier ones are not shown; --last 0 shows all")


@alarms.command("show")
def show_alarm(
    serial: Annotated[int, typer.Argument(metavar="SERIAL", min=0, max=_LAST_SERIAL)],
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show an alarm."""
    query = pb.ListAlarmsQuery(serials=[serial])
    answer = ask(datacenter, lambda client: client.call(_stub(client).ListAlarms, query))
    row = alarm_row(answer.alarms[0])
    if json:
        output.document(row)
    else:
        tables.show_facts(output.console(), _facts(row))


_Method = Callable[[AlarmsStub], Callable[..., Awaitable[pb.AlarmsAnswer]]]


def _add_order(name: str, done: str, method: _Method, summary: str) -> None:
    """Add a command that changes the alarms that are named, or all active ones."""

    @alarms.command(name, help=summary)
    def order(
        serials: Serials = None,
        everything: All = False,
        datacenter: DatacenterName = None,
        json: Json = False,
    ) -> None:
        if bool(serials) == everything:
            raise InvalidInput("SERIAL: name alarms, or give --all")
        request = pb.AlarmsOrder(serials=serials or (), all=everything, by=_operator())
        answer = ask(datacenter, lambda client: client.call(method(_stub(client)), request))
        rows = [alarm_row(alarm) for alarm in answer.alarms]
        if json:
            output.document({"alarms": rows})
            return
        for row in rows:
            print(f"{row['serial']} {row['name']} {about(row)}: {done}")
        if not rows:
            print("No alarm is active.")


_add_order(
    "acknowledge",
    "acknowledged",
    lambda stub: stub.AcknowledgeAlarms,
    "Record that somebody takes care of alarms; they stay active.",
)
_add_order(
    "clear",
    "cleared",
    lambda stub: stub.ClearAlarms,
    "Clear active alarms by hand; their conditions can raise them again.",
)


_Limit = Annotated[
    str | None, typer.Option(metavar="PERCENT", help="The level begins above it; or 'none'.")
]


@alarms.command("threshold")
def threshold(
    name: Annotated[
        str | None, typer.Argument(metavar="[ALARM]", help="Such as cluster.cpu-usage.")
    ] = None,
    *,
    critical: _Limit = None,
    major: _Limit = None,
    minor: _Limit = None,
    warning: _Limit = None,
    offset: Annotated[
        str | None,
        typer.Option(
            metavar="PERCENT", help="A level ends this much of its limit below it; at most 10."
        ),
    ] = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show the thresholds of alarms about usage, or change those of one."""
    limits = {"critical": critical, "major": major, "minor": minor, "warning": warning}
    changes = {
        level: None if words.strip().lower() == "none" else _value(level, parse_percent, words)
        for level, words in limits.items()
        if words is not None
    }
    if offset is not None:
        changes["offset"] = _value("offset", parse_percent, offset)
    if name is None and changes:
        raise InvalidInput("ALARM: name the alarm whose thresholds are to change")

    async def question(client: RemoteConnection) -> list[pb.AlarmThreshold]:
        stub = _stub(client)
        answer = await client.call(stub.ListThresholds, pb.ListThresholdsQuery())
        found = [each for each in answer.thresholds if name in (None, each.name)]
        if not found:
            known = ", ".join(each.name for each in answer.thresholds)
            raise NotFound(f"no alarm {name!r} has thresholds; those that have: {known}")
        if not changes:
            return found
        wanted = found[0]
        for field, percent in changes.items():
            if percent is None:
                wanted.ClearField(field)  # type: ignore[arg-type]
            else:
                setattr(wanted, field, percent)
        return [await client.call(stub.SetThreshold, wanted)]

    rows = [threshold_row(each) for each in ask(datacenter, question)]
    if json:
        output.document({"thresholds": rows})
    else:
        tables.show(output.console(), threshold_columns(rows), "There are no thresholds.")


@alarms.command("forward")
def forward_alarms(
    *,
    webhooks: Annotated[
        list[str] | None,
        typer.Option("--webhook", metavar="URL", help="Gets a JSON document for each change."),
    ] = None,
    syslogs: Annotated[
        list[str] | None,
        typer.Option("--syslog", metavar="ADDRESS", help="Such as udp://localhost:514, or tcp://…"),
    ] = None,
    levels: Levels = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Send active alarms and all changes to webhooks and syslog servers, until Ctrl-C."""
    from cluster.cli.resources.alarm_forwarding import forward_until_interrupted
    from cluster.telemetry.notifications.receiver import Receiver
    from cluster.telemetry.notifications.syslog import Syslog
    from cluster.telemetry.notifications.webhook import Webhook

    receivers: list[Receiver] = [
        *(_value("webhook", Webhook, url) for url in webhooks or ()),
        *(_value("syslog", Syslog, address) for address in syslogs or ()),
    ]
    if not receivers:
        raise InvalidInput("name a receiver with --webhook URL or --syslog ADDRESS")
    chosen = frozenset(map(_level, levels or ()))
    asyncio.run(forward_until_interrupted(datacenter, receivers, chosen, json=json))


def _stub(client: RemoteConnection) -> AlarmsStub:
    return AlarmsStub(client.channel)


def _level(word: str) -> pb.AlarmLevel.ValueType:
    try:
        return LEVELS[word.strip().lower()]
    except KeyError:
        raise InvalidInput(f"--level: {word!r} is not one of {', '.join(LEVELS)}") from None


def _value(option: str, parse: Callable[[str], _Value], words: str) -> _Value:
    """Return the value of an option. Raises ``InvalidInput`` with the name of the option."""
    try:
        return parse(words)
    except InvalidInput as problem:
        raise InvalidInput(f"--{option}: {problem}") from None


def _operator() -> str:
    """Return the login name of the user, if the system has one."""
    try:
        return getpass.getuser()
    except (KeyError, OSError):  # no variable has it, nor has the system's list of users
        return ""


def _facts(row: Row) -> dict[str, str]:
    facts = {
        "Alarm": f"{row['serial']} {row['name']} ({row['number']})",
        "Meaning": row["meaning"],
        "Level": row["level"],
        "About": about(row),
        "Status": status(row),
        "Message": plain(row["message"]),
        "Raised": f"{tables.clock(row['raised_s'])} after the launch",
    }
    if row["times"] > 1:
        facts["Repeated"] = f"{row['times']} times, last at {tables.clock(row['updated_s'])}"
    for verb in ("acknowledged", "cleared"):
        if row[f"{verb}_s"] is not None:
            by = f" by {plain(row[f'{verb}_by'])}" if row[f"{verb}_by"] else ""
            facts[verb.capitalize()] = f"{tables.clock(row[f'{verb}_s'])}{by}"
    return facts
