"""``observe``: configuration of Prometheus and Grafana for a datacenter."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from cluster.cli.terminal import output
from cluster.cli.terminal.options import Datasets, Json, Speed, duration
from cluster.cli.terminal.writable_places import check_folder
from fusion.errors import InvalidInput

observe = typer.Typer(help="Alert rules and dashboards of a datacenter.", no_args_is_help=True)


@observe.callback()
def _group() -> None:
    """Keep ``write`` a subcommand, since typer would merge a single one into its group."""


@observe.command("write")
def write(
    folder: Annotated[
        Path, typer.Argument(metavar="DIR", help="Folder to write to; created if missing.")
    ],
    source: Annotated[
        str,
        typer.Argument(metavar="FILE", help="Datacenter file, or name of a packaged scenario."),
    ] = "demo",
    *,
    speed: Speed = None,
    datasets: Datasets = None,
    scrape_interval: Annotated[
        str,
        typer.Option(metavar="TIME", help="Scrape interval of your Prometheus, such as 15s."),
    ] = "1m",
    json: Json = False,
) -> None:
    """Write alert rules, recording rules and Grafana dashboards for a datacenter.

    Delays of alerts follow from the heartbeat interval and the speed in the file; rates cover at
    least four scrapes. A launch writes the same files to the folder of its run, with a Prometheus
    configuration for that run.
    """
    from cluster.files.datacenter import load
    from cluster.telemetry.observe import folder as observe_folder

    scrape_s = duration(scrape_interval, "--scrape-interval")
    if scrape_s < 0.001:
        raise InvalidInput("--scrape-interval: Prometheus needs at least 1ms")
    datacenter = load(source, speed=speed, datasets=datasets)
    check_folder(folder, "DIR")
    files = observe_folder.write(folder, datacenter, scrape_s=scrape_s)
    if json:
        output.document({"datacenter": datacenter.name, "files": [str(file) for file in files]})
        return
    for file in files:
        print(file)
