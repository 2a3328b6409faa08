"""Programs of the system with which the supervisor configures its networks."""

from __future__ import annotations

import asyncio
import os
import subprocess
from collections.abc import Sequence
from contextlib import nullcontext
from typing import TYPE_CHECKING

from cluster.programs import kernel
from cluster.programs.tool_paths import find_tool
from fusion.errors import FusionError

if TYPE_CHECKING:
    from cluster.programs.machine import Machine


async def run_tool(command: Sequence[str], text: str = "", inside: Machine | None = None) -> str:
    """Run a tool with ``text`` as its input, in the network of the bridge or ``inside`` a machine.

    Return its output. Raises ``FusionError``.
    """
    name, *arguments = command
    if (path := find_tool(name)) is None:
        raise FusionError(f"the program {name!r} is missing")
    with kernel.open_memory_file("in") as given, kernel.open_memory_file("out") as output:
        given.write(text)
        given.seek(0)
        with nullcontext() if inside is None else inside.in_network():
            process = subprocess.Popen(  # noqa: ASYNC220 - it has to start within the block
                [path, *arguments], stdin=given, stdout=output, stderr=output
            )
        loop = asyncio.get_running_loop()
        ended = asyncio.Event()
        exit_ = kernel.open_process(process.pid)
        loop.add_reader(exit_, ended.set)
        try:
            await ended.wait()
        finally:
            loop.remove_reader(exit_)
            os.close(exit_)
            process.kill()
            process.wait()
        output.seek(0)
        if process.returncode:
            raise FusionError(f"{name} failed: {' '.join(output.read().split())}")
        return output.read()
