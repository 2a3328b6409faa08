"""``schema``: the JSON Schemas of datacenter files and experiments, for editors."""

from __future__ import annotations

import json
from typing import Annotated, Literal

import typer

from cluster.cli.terminal import output

FileKind = Literal["datacenter", "experiment"]


def schema(
    kind: Annotated[
        FileKind,
        typer.Argument(metavar="[KIND]", help="File type: datacenter or experiment."),
    ] = "datacenter",
) -> None:
    """Print the JSON Schema for YAML completion and validation in editors.

    Example: fusion schema > datacenter.schema.json
    """
    output.file_content(schema_text(kind))


def schema_text(kind: FileKind) -> str:
    """Return the JSON Schema of a kind of file."""
    from cluster.files.datacenter.editors.json_schema import datacenter_schema
    from cluster.tools.chaos.file.json_schema import experiment_schema

    found = datacenter_schema() if kind == "datacenter" else experiment_schema()
    return f"{json.dumps(found, indent=1)}\n"
