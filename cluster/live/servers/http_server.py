"""Settings that all HTTP servers of a datacenter share."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

#: Arguments of ``uvicorn.Config``. Requests may wait for a VRM that has ended already, so an end
#: does not wait for them.
SETTINGS: Mapping[str, Any] = {
    "ws": "none",
    "lifespan": "off",
    "log_config": None,
    "access_log": False,
    "server_header": False,
    "timeout_graceful_shutdown": 1,
}
