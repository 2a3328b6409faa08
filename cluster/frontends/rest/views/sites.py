"""Sites in the JSON of FusionCompute."""

from __future__ import annotations

from typing import Any

from cluster.frontends.identities import Urns
from cluster.frontends.rest.settings import RestSettings


def site_view(urns: Urns, settings: RestSettings) -> dict[str, Any]:
    return {
        **urns.both(),
        "name": settings.datacenter,
        "description": "",
        "ip": settings.address,
        "isDC": True,
        "isSelf": True,
        "status": "normal",
    }
