"""Passes on arguments that need no conversion, since Typer imports pydantic to convert any.

That import takes a fifth of a short command. All other values, and all errors, are left to Typer.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from functools import partial
from typing import Any


def pass_plain_values(parameter: Any) -> None:
    """Let an option or argument take text and whole numbers, or be left out, without pydantic."""
    parameter.process_value = partial(_process, parameter, parameter.process_value)


def _process(parameter: Any, by_typer: Callable[[Any, Any], Any], context: Any, value: Any) -> Any:
    kind = parameter.bare_type()
    is_ready = not parameter.required if value is None else kind == "str" and isinstance(value, str)
    if kind == "list[str]" and isinstance(value, list | tuple) and value:
        value = list(value)
    elif kind == "int" and _is_allowed_number(parameter, str(value)):
        value = int(value)
    elif not is_ready:
        return by_typer(context, value)
    return parameter.callback(context, parameter, value) if parameter.callback else value


def _is_allowed_number(parameter: Any, text: str) -> bool:
    least = 0 if parameter.min is None else parameter.min
    most = math.inf if parameter.max is None else parameter.max
    return text.isascii() and text.isdigit() and len(text) < 10 and least <= int(text) <= most
