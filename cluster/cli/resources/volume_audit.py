"""``volume audit``: the volumes that the VRM has stored, against those of arrays and hosts."""

from __future__ import annotations

import typer

from cluster.api.operations import volume_audit as operations
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from fusion.units import format_count

#: Most changing VMs and volumes that are named; JSON has all.
_NAMED = 5


def audit_volumes(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Check that the VRM, arrays and hosts agree on attachments, sizes, limits and swap files.

    Exits 1 if they disagree, or if any of them doesn't respond.
    """
    audit = ask(datacenter, operations.audit_volumes)
    if json:
        output.document(audit)
    else:
        _show(audit)
    if not audit["agrees"]:
        raise typer.Exit(1)


def _show(audit: Row) -> None:
    found, changing = audit["differences"], audit["changing"]
    if found:
        columns = [
            Column(name.upper(), [each[name] or "-" for each in found])
            for name in operations.DIFFERENCE
        ]
        tables.show(output.console(), columns, "")
    for each in audit["silent"]:
        output.sentence(f"Not compared with {each['party']}: {each['reason']}.")
    if changing:
        more = len(changing) - _NAMED
        names = ", ".join(changing[:_NAMED]) + (f" and {more} more" if more > 0 else "")
        output.sentence(f"Skipped because they are being modified: {names}.")
    output.sentence(
        f"{_count(audit['volumes'], 'volume')} compared with {_count(audit['arrays'], 'array')} "
        f"and {_count(audit['hosts'], 'host')}: {_count(len(found), 'difference')}."
    )


def _count(number: int, noun: str) -> str:
    return format_count(number, noun) if number else f"no {noun}s"
