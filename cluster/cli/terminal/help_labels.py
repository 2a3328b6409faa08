"""Labels of arguments and flags in the help, as the manual writes them."""

from __future__ import annotations

from functools import partial
from typing import Any

import typer


def usage_name(argument: Any) -> str:
    """Return ``VM`` for one VM, ``VM...`` for several, and ``[VM]`` for an optional one."""
    name: str = argument.metavar or argument.name.upper()
    if argument.nargs == -1 and "..." not in name:
        name += "..."
    return name if argument.required or name.startswith("[") else f"[{name}]"


def label_parameter(parameter: Any) -> None:
    """Replace typer's labels: ``{VM...}...``, and ``--force <bool>`` for a flag without a value."""
    if parameter.param_type_name == "argument":
        parameter.get_usage_pieces = partial(_usage_pieces, parameter)
    elif parameter.is_flag:
        parameter.metavar = ""


def _usage_pieces(argument: Any, _: typer.Context) -> list[str]:
    return [usage_name(argument)]
