"""Sources of a datacenter: a file, a packaged scenario, or the keys of a file as a dictionary."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from typing import TypeAlias

from cluster.files.datacenter.loader import NO_FILE, load
from fusion.errors import InvalidInput
from fusion.spec import Datacenter

#: A path, the name of a packaged scenario, or a dictionary with the keys of a datacenter file.
Source: TypeAlias = str | os.PathLike[str] | Mapping[str, object]


def described(source: Source) -> Datacenter:
    """Return the datacenter that ``source`` describes. Raises ``InvalidInput``."""
    if not isinstance(source, Mapping):
        return load(os.fspath(source))
    try:
        keys = json.loads(json.dumps(dict(source), default=os.fspath))
    except (TypeError, ValueError) as error:
        raise InvalidInput(f"source: a file cannot have this value ({error})") from None
    return load(NO_FILE, replaced=keys)
