"""``host black-box``: the last minute of a host, from whichever party still has it."""

from __future__ import annotations

import math
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from cluster.api.values import duration
from cluster.cli.terminal import output
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.live.run.run_state import find
from cluster.telemetry.black_boxes.journal import Source
from fusion.errors import NotFound

if TYPE_CHECKING:
    from cluster.rpc.v1.black_boxes_pb2 import BlackBoxCopy


def show_black_box(
    name: Annotated[str, typer.Argument(metavar="HOST", help="Name.")],
    *,
    last: Annotated[
        str | None, typer.Option(metavar="DURATION", help="Only the last rows, such as 10s.")
    ] = None,
    source: Annotated[
        Source | None, typer.Option(help="Only copies from there; default: the newest.")
    ] = None,
    everything: Annotated[
        bool, typer.Option("--all", help="Show earlier losses and incarnations too.")
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show the last minute of a host, and that before its last loss; also without the VRM.

    Example: fusion host black-box cna-03
    """
    from cluster.cli.terminal.black_box_search import search
    from cluster.telemetry.black_boxes import choice, rows, text

    last_s = math.inf if last is None else duration(last, "--last")
    run = find(datacenter)
    found = search(run, name)
    copies: list[BlackBoxCopy] = [one for one in found.copies if source in (None, one.source)]
    if not copies:
        place = f" from source {source}" if source else f" in {Path(run.folder)} or at any party"
        raise NotFound("; ".join([f"there is no black box of host {name}{place}", *found.missing]))
    chosen = choice.distinct(copies) if everything else choice.latest(copies)
    boxes = [rows.document(copy, last_s) for copy in chosen]
    if json:
        output.document({"host": name, "boxes": boxes, "missing": [*found.missing]})
        return
    print("\n".join(map(text.text, boxes)), end="", flush=True)
    for sentence in found.missing:
        output.warning(sentence)
