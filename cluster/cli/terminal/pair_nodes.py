"""Status and switchover of the nodes of a VRM or an array with a standby."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.columns import Column
from fusion.units import format_count


def show_switchover(done: Row, *, json: bool) -> None:
    if json:
        output.document(done)
    else:
        print(f"{done['active']} is active")


def show_state(found: Row, *, json: bool) -> None:
    """Print the state of a pair as a table with facts, or as a document."""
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
    witness = (
        "responding"
        if found["witness_answers"]
        else "unreachable from both nodes; no switchover is possible"
    )
    facts = {
        "Lag": lag if found["active"] else "no active node",
        "Witness": witness,
        "Last switchover": _switchover_text(found),
        **{f"{row['node']} disk": row["disk_error"] for row in rows if row["disk_error"]},
    }
    tables.show_facts(console, facts)


def _switchover_text(found: Row) -> str:
    last = found["last_switchover"]
    if last is None:
        return "none" if any(node["role"] != "down" for node in found["nodes"]) else "unknown"
    kind = "planned" if last["planned"] else "unplanned"
    return f"at {tables.clock(last['at_s'])} from {last['from']} to {last['to']}, {kind}"
