"""Status and switchover of the nodes of a VRM or an array with a standby."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import TypeVar

from cluster.cli.terminal import output, tables
from cluster.cli.terminal.columns import Column
from cluster.live.network.network import LiveNetwork
from cluster.live.run.run_state import RunState
from cluster.live.timing.patience import Patience
from cluster.live.timing.shared_clock import clock_of
from cluster.roles.active_standby.switchover import PairClient
from cluster.rpc.pair_state import PairState, document, switchover_row
from fusion.units import format_count

T = TypeVar("T")


def show_status(run: RunState, nodes: Sequence[str], title: str, *, json: bool) -> None:
    """Print the state of the pair of ``nodes``, whichever of them answer."""
    show_state(_ask(run, nodes, title, lambda pair: pair.state(ask_witness=True)), json=json)


def switch_over(run: RunState, nodes: Sequence[str], title: str, *, json: bool) -> None:
    """Let the standby of ``nodes`` take over. ``title`` names the pair: ``the VRM``."""
    done = _ask(run, nodes, title, PairClient.switch)
    if json:
        output.document({"active": done.target, "last_switchover": switchover_row(done)})
    else:
        print(f"{done.target} is active")


def show_state(state: PairState, *, json: bool) -> None:
    """Print ``state`` as a table with facts, or as a document."""
    found = document(state)
    if json:
        output.document(found)
        return
    rows, console = found["nodes"], output.console()
    since = ["-" if row["since_s"] is None else tables.clock(row["since_s"]) for row in rows]
    columns = [
        Column("NODE", [row["node"] for row in rows]),
        Column("ROLE", [row["role"] for row in rows], coloured=True),
        Column("SINCE", since),
    ]
    tables.show(console, columns, "")
    console.print()
    lag = "no standby"
    if found["lag_records"] is not None:
        lag = f"{format_count(found['lag_records'], 'transaction')}, {found['lag_s']:.3f} s"
    facts = {
        "Lag": lag if state.active else "no active node",
        "Witness": "answers" if state.witness_answers else "answers no node; roles cannot change",
        "Last switchover": _switchover_text(state),
        **{f"Disk of {row['node']}": row["disk_error"] for row in rows if row["disk_error"]},
    }
    tables.show_facts(console, facts)


def _switchover_text(state: PairState) -> str:
    last = state.last_switchover
    if last is None:
        return "none" if any(role is not None for role in state.roles.values()) else "unknown"
    kind = "planned" if last.planned else "not planned"
    return f"at {tables.clock(last.at_s)} from {last.source} to {last.target}, {kind}"


def _ask(
    run: RunState, nodes: Sequence[str], title: str, question: Callable[[PairClient], Awaitable[T]]
) -> T:
    async def ask() -> T:
        network = LiveNetwork(run.addresses.__getitem__)
        try:
            return await question(PairClient(nodes, title, network, Patience(clock_of(run))))
        finally:
            await network.close()

    return asyncio.run(ask())
