"""Values of automatic scaling in the datacenter file."""

from __future__ import annotations

from typing import Annotated, Literal

from cluster.files.datacenter.schema.readers import Before, Parsed
from cluster.files.datacenter.schema.values import lower
from fusion.errors import InvalidInput
from fusion.settings.hot_plug import ScaleBounds, parse_bounds


def _bounds(value: object) -> ScaleBounds | None:
    if isinstance(value, dict):
        raise InvalidInput(
            "specify the minimum and maximum vCPUs per VM, such as 2..8; the number of VMs "
            "doesn't scale with the load"
        )
    return None if value is None else parse_bounds(value)


Guest = Annotated[Literal["linux", "windows", "other"], Before(lower)]
AutoScale = Annotated[ScaleBounds | None, Parsed(_bounds, str | None)]
