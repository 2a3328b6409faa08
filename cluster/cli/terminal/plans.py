"""Output of ``--dry-run``: checks and forecasts of orders on VMs."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from cluster.api.operations.migrations import refusals
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.exits import PlanRefused
from cluster.cli.terminal.text import paragraph


def show_plans(
    plans: Sequence[Row], done: str, texts: Callable[[Row], tuple[str, str]], *, json: bool
) -> None:
    """Print ``plans``; ``texts`` returns the hosts of one, and its forecast if it has one.

    Raises ``PlanRefused`` where a check fails: the VM cannot be ``done``.
    """
    for plan in [] if json else plans:
        _show(plan, *texts(plan))
    document = {"plans": plans}
    if sentences := [sentence for plan in plans for sentence in refusals(plan, done)]:
        raise PlanRefused("\n".join(sentences), document)
    if json:
        output.document(document)


def _show(plan: Row, hosts: str, forecast: str) -> None:
    console, checks = output.console(), plan["checks"]
    console.print(f"{plan['vm_name']}: {hosts}", markup=False)
    results = ["passed" if check["passed"] else "failed" for check in checks]
    columns = [
        Column("CHECK", [check["name"] for check in checks]),
        Column("RESULT", results, coloured=True),
        Column("REASON", [check["reason"] or "" for check in checks]),
    ]
    tables.show(console, columns, "No checks were run.")
    for line in paragraph(forecast) if forecast else ():
        console.print(line, soft_wrap=True)
