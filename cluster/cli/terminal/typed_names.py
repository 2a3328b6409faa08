"""Wrapper around each command: it normalises the typed names, and shortens the printed ones.

Input: ``ü`` can arrive as one character or as two. Names are stored and compared in the composed
form (Unicode NFC), so the text arguments are converted to that form.

Output: hosts are printed without the domain that all of them share, ``esx-01`` for
``esx-01.example.org``. ``short_names`` does that, with a loader of hosts from the wrapper.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from functools import partial, wraps
from typing import Any

from cluster.cli.terminal.short_names import begin_output, names_of_run
from fusion.base.host_names import HostNames
from fusion.base.valid_names import composed

#: Parameters whose words are passed on to another program, and so must stay as they were typed.
_PASSED_ON = {"command"}


def with_typed_names(callback: Callable[..., Any], parameters: Sequence[Any]) -> Any:
    """Return ``callback`` with its text arguments in NFC, and short host names in its output.

    ``callback`` is the function of a command, and ``parameters`` are the options and arguments
    that Typer has built for that command.
    """
    can_use_running_datacenter = any("--datacenter" in each.opts for each in parameters)

    @wraps(callback)
    def wrapper(**arguments: Any) -> Any:
        for name in arguments.keys() - _PASSED_ON:
            arguments[name] = _composed(arguments[name])
        # Loading a datacenter takes time, so the output calls this only when it needs the hosts.
        load_host_names: Callable[[], HostNames]
        if can_use_running_datacenter:
            load_host_names = partial(names_of_run, arguments.get("datacenter"))
        else:
            # No hosts: nothing is shortened until the command calls ``show_hosts_of``.
            load_host_names = HostNames
        begin_output(load_host_names, is_for_people=not arguments.get("json"))
        return callback(**arguments)

    return wrapper


def _composed(value: Any) -> Any:
    """Return a text, or each text of a list, in NFC.

    The path of an existing file stays as it is: the file system may not find its other form.
    """
    if isinstance(value, list | tuple):
        return type(value)(map(_composed, value))
    should_compose = isinstance(value, str) and not value.isascii() and not os.path.lexists(value)
    return composed(value) if should_compose else value
