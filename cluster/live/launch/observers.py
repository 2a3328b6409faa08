"""Start of Prometheus and Grafana; as recorded processes of the run, they end with it."""

from __future__ import annotations

import asyncio
import os
import subprocess
from pathlib import Path

import structlog

from cluster.live.launch import ray_token
from cluster.live.run.processes import alive, identify
from cluster.live.run.run_state import RecordedProcess
from cluster.live.timing.stopwatch import ProcessStopwatch
from cluster.telemetry.observe.programs import Program

log = structlog.get_logger()

#: Grafana first creates its database. Waits for a processor do not count.
_ANSWERS_WITHIN_S = 60.0
_POLL_S = 0.1


def start_program(program: Program, output: Path) -> RecordedProcess:
    """Start ``program`` in the launcher's session; its output goes to the file ``output``."""
    with output.open("wb") as opened:
        process = subprocess.Popen(
            program.command,
            stdin=subprocess.DEVNULL,
            stdout=opened,
            stderr=subprocess.STDOUT,
            env={**_environment(), **program.environment},
        )
    log.info("started", program=program.name, pid=process.pid, url=program.url)
    return identify(process.pid, program.name)


def _environment() -> dict[str, str]:
    """Return the environment of this process without the token of its Ray."""
    return {name: value for name, value in os.environ.items() if name != ray_token.TOKEN}


async def wait_until_listening(program: Program, process: RecordedProcess) -> bool:
    """Wait until ``program`` listens; return False if it ended or the time limit has passed."""
    watch = ProcessStopwatch(process.pid)
    while alive(process):
        if await _listens(program.address, program.port):
            return True
        if watch.read_s() > _ANSWERS_WITHIN_S:
            log.error("does not answer", program=program.name, within_s=_ANSWERS_WITHIN_S)
            return False
        await asyncio.sleep(_POLL_S)
    log.error("ended unexpectedly", program=program.name)
    return False


async def _listens(address: str, port: int) -> bool:
    try:
        _, writer = await asyncio.open_connection(address, port)
    except OSError:
        return False
    writer.close()
    return True
