"""Requests that the product refuses, and the emulator accepts with a line in the log."""

from __future__ import annotations

import re

from cluster.frontends.rest.call import Context
from cluster.runtime.log import Logger

log = Logger(__name__)

#: Versions that clients choose from; some take the last. The answers are the same in all of them.
VERSIONS = ("v6.0", "v6.1", "v6.3", "v6.5", "v8.0", "v8.1")

_VERSION = re.compile(r"version\s*=\s*v?([^;,\s]+)", re.IGNORECASE)

#: Different lines in the log, so that no client fills it.
_MOST = 1000


def tolerate(context: Context, reason: str) -> None:
    """Log the ``reason`` for which the product would refuse a request, once for each reason."""
    if reason not in context.tolerated and len(context.tolerated) < _MOST:
        context.tolerated.add(reason)
        log.warning("accepted a request that the product refuses", reason=reason)


def check_version(context: Context, accept: str) -> None:
    """Log a version in the header ``Accept`` that the product does not have."""
    wanted = _VERSION.search(accept)
    if wanted is not None and f"v{wanted[1]}" not in VERSIONS:
        version = wanted[1][:40]
        tolerate(context, f"Accept: there is no version {version} (error 10000022)")
