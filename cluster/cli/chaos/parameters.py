"""Parameters of a fault from the options of ``chaos inject``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from cluster.tools.chaos import fault_parameters
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import Parameters

#: Options with several values, which are named in the singular.
_OPTIONS = {"peers": "--peer", "planes": "--plane"}


def parameters(kind: FaultKind, given: Mapping[str, Any]) -> Parameters:
    """Return the parameters of ``kind`` from ``given`` options, by key; ``None``: left out.

    Raises ``InvalidInput`` where they do not fit, or the fault would have no effect.
    """
    return fault_parameters.parameters(kind, given, lambda key: _OPTIONS.get(key, f"--{key}"))
