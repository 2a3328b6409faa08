"""Names at the edge of each command: as people type them, and as they read them."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from functools import partial, wraps
from typing import Any

from cluster.cli.terminal.short_names import begin_output, names_of_run
from fusion.base.host_names import HostNames
from fusion.base.valid_names import composed

#: Parameters whose words are passed on to another program.
_PASSED_ON = ("command",)


def with_typed_names(callback: Callable[..., Any], parameters: Sequence[Any]) -> Any:
    """Return ``callback`` with composed texts as arguments, and short names in its output."""
    texts = [it.name for it in parameters if it.type.name == "text" and it.name not in _PASSED_ON]
    is_about_run = any("--datacenter" in each.opts for each in parameters)

    @wraps(callback)
    def called(**arguments: Any) -> Any:
        arguments |= {name: _composed(arguments[name]) for name in texts if name in arguments}
        names = partial(names_of_run, arguments.get("datacenter")) if is_about_run else HostNames
        begin_output(names, is_for_people=not arguments.get("json"))
        return callback(**arguments)

    return called


def _composed(value: Any) -> Any:
    """Return a text, or each of a list, composed. The name of an existing file stays as it is."""
    if isinstance(value, list | tuple):
        return type(value)(map(_composed, value))
    is_name = isinstance(value, str) and not value.isascii() and not os.path.lexists(value)
    return composed(value) if is_name else value
