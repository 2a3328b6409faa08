"""Changes of specifications by field mask: the named fields change, and no others."""

from __future__ import annotations

import math
from dataclasses import fields, replace

import pytest
from google.protobuf.field_mask_pb2 import FieldMask
from hypothesis import given
from hypothesis import strategies as st

from cluster.rpc.convert import vm_to_message
from cluster.rpc.field_mask import merge
from cluster.rpc.v1 import common_pb2
from fusion.errors import InvalidInput
from fusion.spec import (
    GIB,
    Constant,
    CpuQos,
    RestartPriority,
    Step,
    VmSpec,
    Vnic,
    VolumeSpec,
)

OLD = VmSpec("web", "default", 2, 1000.0, 4 * GIB, CpuQos(1000, 500.0, 100.0), Constant(10))
NEW = VmSpec(
    "db",
    "testing",
    3,
    2000.0,
    8 * GIB,
    CpuQos(7),
    Step(((0.0, 1.0), (5.0, 2.0))),
    boot_s=1.0,
    shutdown_s=2.0,
    volumes=(VolumeSpec("ds-1", "san-1", GIB),),
    ha=False,
    restart_priority=RestartPriority.HIGH,
    memory=replace(OLD.memory, idle_share=0.5),
    vnics=(Vnic("net-1"),),
    gpu="gpu-1",
    pinned_to="cna-01",
)
FIELDS = [field.name for field in fields(VmSpec)]


@given(st.sets(st.sampled_from(FIELDS)))
def test_exactly_the_named_fields_change(named: set[str]) -> None:
    expected = replace(OLD, **{name: getattr(NEW, name) for name in named})
    assert merge(OLD, vm_to_message(NEW), FieldMask(paths=sorted(named))) == expected
    back = replace(NEW, **{name: getattr(OLD, name) for name in named})
    assert merge(NEW, vm_to_message(OLD), FieldMask(paths=sorted(named))) == back


def test_a_part_of_a_field_can_be_named() -> None:
    values = common_pb2.VmSpec(cpu=common_pb2.CpuQos(shares=9, limit_mhz=700.0))
    merged = merge(OLD, values, FieldMask(paths=["cpu.limit_mhz"]))
    assert merged == OLD.with_cpu(CpuQos(1000, 700.0, 100.0))


def test_a_value_that_is_not_set_is_the_default() -> None:
    merged = merge(OLD, common_pb2.VmSpec(), FieldMask(paths=["cpu.limit_mhz"]))
    assert merged == OLD.with_cpu(CpuQos(1000, math.inf, 100.0))


@pytest.mark.parametrize("path", ["", "cpus", "cpu.cores", "vcpus.x", "volumes.datastore", "cpu."])
def test_an_unknown_path_is_refused_by_name(path: str) -> None:
    with pytest.raises(InvalidInput, match=f"mask: '{path}' is not a VM field; choose from name"):
        merge(OLD, vm_to_message(NEW), FieldMask(paths=["vcpus", path]))
