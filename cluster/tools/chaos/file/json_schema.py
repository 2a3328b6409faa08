"""JSON Schema of experiment files, for editors."""

from __future__ import annotations

from types import NoneType
from typing import Annotated, Any

from cluster.files.datacenter.editors.builder import Builder, Schema, case, either
from cluster.files.datacenter.editors.json_schema import require_sizes
from cluster.files.datacenter.editors.keys import keys_of
from cluster.files.datacenter.schema import written
from cluster.files.datacenter.schema.entry import entry_class
from cluster.files.datacenter.schema.fault_schema import COMMON, PARAMETERS, effect_of
from cluster.files.datacenter.schema.readers import Before, one_of
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.values import (
    ByteRate,
    DurationOrZero,
    LinkRate,
    Proportion,
    Whole,
    listed,
    percent,
)
from cluster.tools.chaos.file.schema import REPLACING, ExperimentFile, FaultEntry
from fusion.chaos.faults import parameters
from fusion.chaos.faults.kinds import FaultKind

_Percent = Annotated[float, Before(percent, written.PercentText)]
#: Types of the parameters of faults, whose ranges the checks know.
_TYPES: dict[parameters.Quantity, Any] = {
    parameters.SECONDS: DurationOrZero,
    parameters.PERIOD: DurationOrZero,
    parameters.OFFSET: written.OffsetText,
    parameters.SHARE: Proportion,
    parameters.INCREASE: _Percent,
    parameters.PART: _Percent,
    parameters.BIT_RATE: LinkRate,
    parameters.BYTE_RATE: ByteRate,
    parameters.VLAN: Whole,
}
_Plane: Any = one_of(parameters.PLANES)
#: Types, defaults and descriptions of the keys that all faults of links have.
_OF_LINKS: dict[str, tuple[Any, Any, str]] = {
    "direction": (
        one_of(parameters.Direction),
        parameters.Direction.BOTH,
        "Direction of the affected messages, as seen from the targets.",
    ),
    "planes": (Annotated[list[_Plane], Before(listed)], *COMMON["planes"][1:]),
}


def experiment_schema() -> Schema:
    """Return the schema of a whole file."""
    builder = Builder()
    found = builder.document(ExperimentFile, "fusion experiment file")
    for key in REPLACING:
        found["properties"][key] |= either(
            builder.of(DatacenterFile.type_of(key)), builder.of(NoneType)
        )
    require_sizes(builder)
    fault = builder.definition(FaultEntry)
    fault["properties"]["kind"] |= {
        "enum": [kind.value for kind in FaultKind],
        "enumDescriptions": [effect_of(kind).replace("`", "") for kind in FaultKind],
    }
    del fault["additionalProperties"]  # the kind decides
    fault["allOf"] = [case("kind", kind.value, _keys_of(kind, builder)) for kind in FaultKind]
    return found


def _keys_of(kind: FaultKind, builder: Builder) -> Schema:
    """Return the rules for the keys of a fault of ``kind``."""
    spec = kind.spec
    declared = dict(_OF_LINKS) if spec.of_links else {}
    for key in spec.keys:
        default = ... if key.default is None else key.default
        declared[key.name] = (_TYPES[key.quantity], default, PARAMETERS[key.name])
    own = entry_class(kind.value, declared)
    return {
        "properties": {
            **dict.fromkeys(FaultEntry.key_names(), True),
            **{key.name: builder.described(key) for key in keys_of(own)},
        },
        "required": [
            *own.required_keys(),
            *(["targets"] if spec.only_target is None else []),
        ],
        "additionalProperties": False,
    }
