"""Field masks of requests on networks."""

from __future__ import annotations

import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.masks import merged
from cluster.rpc.v1 import network_pb2 as pb
from fusion.errors import InvalidInput

PRESENT = pb.PortGroup(
    name="web", vlans="10", native=5, shaping={"sent": {"average_bps": 9.0, "peak_bps": 9.0}}
)


@pytest.mark.parametrize(
    ("values", "paths", "changed"),
    [
        ({"vlans": "20"}, [], {}),
        ({"vlans": "20", "down": True}, ["vlans"], {"vlans": "20"}),
        ({}, ["native"], {"native": None}),
        ({"native": 0}, ["native"], {"native": 0}),
        ({}, ["shaping"], {"shaping": None}),
        (
            {"shaping": {"sent": {"average_bps": 3.0}}},
            ["shaping.sent.average_bps"],
            {"shaping": {"sent": {"average_bps": 3.0, "peak_bps": 9.0}}},
        ),
        (
            {"shaping": {"sent": {"average_bps": 3.0}}},
            ["shaping.sent"],
            {"shaping": {"sent": {"average_bps": 3.0}}},
        ),
    ],
)
def test_only_named_fields_change(values, paths, changed) -> None:  # type: ignore[no-untyped-def]
    wanted = pb.PortGroup()
    wanted.CopyFrom(PRESENT)
    for field in changed:
        wanted.ClearField(field)
    wanted.MergeFrom(pb.PortGroup(**changed))
    found = merged(PRESENT, pb.PortGroup(**values), FieldMask(paths=paths))
    assert found == wanted
    assert found.HasField("native") == wanted.HasField("native")


@pytest.mark.parametrize("path", ["vlan", "shaping.speed"])
def test_unknown_fields_are_refused(path: str) -> None:
    with pytest.raises(InvalidInput, match="mask: "):
        merged(PRESENT, pb.PortGroup(), FieldMask(paths=[path]))
