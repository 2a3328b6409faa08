"""Changes of a VM's specification by field mask, as in ``ReconfigureVm``."""

from __future__ import annotations

from collections.abc import Iterable

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.convert import vm_from_message, vm_to_message
from cluster.rpc.masks import merged
from cluster.rpc.v1 import common_pb2
from fusion.errors import InvalidInput
from fusion.spec import VmSpec


def merge(spec: VmSpec, values: common_pb2.VmSpec, mask: FieldMask) -> VmSpec:
    """Return ``spec`` with the fields of ``values`` that ``mask`` names.

    Raises ``InvalidInput`` for a path that ``VmSpec`` does not have, and for an impossible value.
    """
    check_paths(mask.paths)
    return vm_from_message(merged(vm_to_message(spec), values, mask))


def check_paths(paths: Iterable[str]) -> None:
    """Raise ``InvalidInput`` for the first path that is no field of ``VmSpec``."""
    for path in paths:
        if not FieldMask(paths=[path]).IsValidForDescriptor(common_pb2.VmSpec.DESCRIPTOR):
            known = ", ".join(field.name for field in common_pb2.VmSpec.DESCRIPTOR.fields)
            raise InvalidInput(f"mask: {path!r} is not a VM field; choose from {known}")


def top_fields(mask: FieldMask) -> set[str]:
    """Return the fields of ``VmSpec`` that ``mask`` touches."""
    return {path.split(".", 1)[0] for path in mask.paths}
