"""``docs`` and ``example``: the documentation on a terminal, and files to begin with."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Annotated

import typer

from cluster.cli.terminal import output
from cluster.cli.terminal.columns import GAP
from cluster.cli.terminal.options import Json
from cluster.cli.terminal.text import paragraph, table_width

#: Widest column of names; longer lists of names have a line of their own.
NAMES_WIDTH = 24


def docs(
    page: Annotated[
        str | None,
        typer.Argument(metavar="[PAGE]", help="Page, such as network, or network#captures."),
    ] = None,
    json: Json = False,
) -> None:
    """Show a page of the documentation, or the list of all pages."""
    from cluster.cli.manual import pages

    if page is None:
        entries = list(pages.index())
        if json:
            rows = [{"pages": [each.page], "content": each.content} for each in entries]
            output.document({"documentation": rows})
            return
        _print_list((each.page, each.content) for each in entries)
        print("\nShow a page with 'fusion docs PAGE'; 'fusion example' has files to begin with.")
        return
    text = pages.read(page)
    if json:
        output.document({"page": page, "text": text})
    elif sys.stdout.isatty():
        _show(pages.without_paths(text))
    else:
        print(text, end="")


def example(
    name: Annotated[
        str | None, typer.Argument(metavar="[NAME]", help="Example that is copied.")
    ] = None,
    folder: Annotated[
        Path, typer.Argument(metavar="[FOLDER]", help="Where to; default: the current folder.")
    ] = Path(),
    json: Json = False,
) -> None:
    """Copy an example: a datacenter file, an experiment or a policy; without a name, list all."""
    from cluster.cli.manual import examples

    if name is not None:
        written = examples.copy(name, folder)
        if json:
            output.document({"file": str(written)})
        else:
            print(f"{written} written")
        return
    found = list(examples.examples())
    if json:
        rows = [{"name": each.name, "kind": each.kind, "summary": each.summary} for each in found]
        output.document({"examples": rows})
        return
    kinds = dict.fromkeys(each.kind for each in found)
    for kind in kinds:
        print(f"{kind}:")
        _print_list((f"  {each.name}", each.summary) for each in found if each.kind == kind)


def _print_list(rows: Iterable[tuple[str, str]]) -> None:
    """Print names and their descriptions, as wide as the terminal."""
    for names, text in rows:
        label = f"{names:<{NAMES_WIDTH}}{' ' * GAP}"
        if len(names) > NAMES_WIDTH:
            print(names)
            label = " " * len(label[: NAMES_WIDTH + GAP])
        for line in paragraph(text, label, width=table_width()):
            print(line)


def _show(text: str) -> None:
    """Show Markdown on the terminal, with the user's pager if it is long."""
    from rich.markdown import Markdown

    console = output.console()
    os.environ.setdefault("LESS", "FRX")  # colours, and no pager for a short text
    with console.pager(styles=True):
        console.print(Markdown(text, hyperlinks=False))
