"""``schema``: the JSON Schemas of datacenter files and experiments, for editors."""

from __future__ import annotations

from typing import Annotated, Literal

import typer

from cluster.cli.terminal import output


def schema(
    kind: Annotated[
        Literal["datacenter", "experiment"],
        typer.Argument(metavar="[KIND]", help="Kind of file: datacenter or experiment."),
    ] = "datacenter",
) -> None:
    """Print the JSON Schema with which editors complete and check YAML files.

    Example: fusion schema > datacenter.schema.json
    """
    from cluster.files.datacenter.schema.schema import DatacenterFile
    from cluster.tools.chaos.file.schema import ExperimentFile

    entry = DatacenterFile if kind == "datacenter" else ExperimentFile
    output.document({"type": "object", "properties": {key: {} for key in entry.key_names()}})
