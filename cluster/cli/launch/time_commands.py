"""``time``: emulated time of a running datacenter, its pause and its speed."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Annotated, Any

import typer

from cluster.api import values
from cluster.api.operations.time_status import time_row
from cluster.api.worlds.silence import find_living
from cluster.cli.terminal import output
from cluster.cli.terminal.options import DatacenterName, Json, SkipQuiet
from cluster.cli.terminal.time_rows import time_lines
from cluster.live.run.run_state import RunState
from cluster.live.time_control import TimeControl
from fusion.base.time_status import TimeStatus, check_new_speed

time_commands = typer.Typer(invoke_without_command=True)

TimeChange = Callable[[TimeControl], Coroutine[Any, Any, TimeStatus]]


@time_commands.callback()
def show(context: typer.Context, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show, pause, speed up or advance emulated time."""
    context.obj = datacenter, json
    if context.invoked_subcommand is None:
        run = find_living(datacenter)
        _print(run, TimeControl(run).status(), json)


@time_commands.command()
def pause(context: typer.Context, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Pause emulated time. Read-only commands still work."""
    _change(context, datacenter, json, TimeControl.pause)


@time_commands.command()
def resume(context: typer.Context, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Resume emulated time after a pause."""
    _change(context, datacenter, json, TimeControl.resume)


@time_commands.command(context_settings={"ignore_unknown_options": True})
def speed(
    context: typer.Context,
    factor: Annotated[
        float, typer.Argument(metavar="N", help="Emulated seconds per real second, 0.01 to 1000.")
    ],
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Set the speed of emulated time.

    The speed is an upper limit: time runs slower if this machine can't keep up.
    """
    check_new_speed(factor)
    _change(context, datacenter, json, lambda control: control.set_speed(factor))


@time_commands.command(context_settings={"ignore_unknown_options": True})
def advance(
    context: typer.Context,
    duration: Annotated[
        str,
        typer.Argument(
            metavar="DURATION", help="Emulated time to advance by, such as 90s, 30m or 6h."
        ),
    ],
    skip_quiet: SkipQuiet = True,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Fast-forward emulated time, even while it is paused.

    Press Ctrl-C to stop early. This only works for a datacenter launched with 'fusion up --world
    simulated'.
    """
    from cluster.cli.launch.advance_display import showing_advance

    duration_s = values.duration(duration, "DURATION")

    async def change(control: TimeControl) -> TimeStatus:
        with showing_advance(output.error_console(), duration_s) as show:
            return await control.advance(duration_s, show, skips_quiet=skip_quiet)

    _change(context, datacenter, json, change)


def _change(context: typer.Context, datacenter: str | None, json: bool, change: TimeChange) -> None:
    """Change the time and show it; the options may also stand before the subcommand."""
    named_before, json_before = context.obj
    run = find_living(datacenter or named_before)
    _print(run, asyncio.run(change(TimeControl(run))), json or json_before)


def _print(run: RunState, status: TimeStatus, json: bool) -> None:
    if json:
        output.document({"datacenter": run.datacenter, **time_row(status)})
    else:
        output.sentence("\n".join(time_lines(run.datacenter, status)))
