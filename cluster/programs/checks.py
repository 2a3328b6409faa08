"""Checks: commands that run once among the clients, at the end of an experiment."""

from __future__ import annotations

from typing import Any

from cluster.programs.server import Request
from cluster.programs.supervisor import Supervisor
from fusion.errors import Refused
from fusion.programs import words


async def run_check(supervisor: Supervisor, request: Request) -> dict[str, Any]:
    """Run the command ``run`` of a file in ``folder``; return its exit code and its output.

    Without an exit code, ``problem`` is the reason.
    """
    clients, arguments = supervisor.clients, request.arguments
    folder, timeout_s = arguments["folder"], arguments["timeout_s"]
    values = clients.values | {"FOLDER": folder}
    program, *rest = (words.expand(word, values) for word in arguments["run"])
    if "/" in program and not program.startswith("/"):
        program = f"{folder}/{program}"
    try:
        finished = await clients.run([program, *rest], timeout_s)
    except Refused as error:
        return {"exit_code": None, "output": "", "problem": str(error)}
    problem = f"it didn't finish within {timeout_s:g} s" if finished.code is None else ""
    return {"exit_code": finished.code, "output": finished.output, "problem": problem}
