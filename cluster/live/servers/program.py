"""Command that starts the server of the REST interface."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from pathlib import Path

from cluster.live.run.ports import LOOPBACK, choose, is_free
from cluster.runtime.children import python_command
from cluster.telemetry.observe.programs import Program

NAME = "api"
PRODUCT_PORT = 7443  # clients of FusionCompute use it unless told otherwise


def api_program(run_file: Path, port: int, starts_at: datetime) -> Program:
    command = python_command("cluster.live.servers.server", run_file, port, starts_at.isoformat())
    return Program(NAME, command, port)


def api_url(port: int) -> str:
    return f"https://{LOOPBACK}:{port}"


def choose_port(taken: Iterable[int]) -> int:
    """Return the port of the product, or a free one if another program has it."""
    reserved = frozenset(taken)
    if PRODUCT_PORT not in reserved and is_free(PRODUCT_PORT):
        return PRODUCT_PORT
    return choose((NAME,), None, reserved)[NAME]
