"""Swap files take exactly their room, and a refusal changes nothing."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.errors import DatastoreFull
from fusion.spec import GIB, ClusterSpec, Constant, CpuQos, DatastoreSpec, VmSpec, VolumeSpec
from fusion.storage.swap_files import SwapFile, SwapFiles, swap_bytes
from fusion.storage.volumes import Volumes

VOLUMES = (VolumeSpec("a", "san", GIB),)
VM = VmSpec("v", "c", 1, 1000.0, 10 * GIB, CpuQos(1), Constant(0.0), volumes=VOLUMES)


@pytest.mark.parametrize(
    ("overcommit", "reserved_gib", "gib"),
    [(False, 0, 0), (True, 0, 10), (True, 1, 3), (True, 8, 2), (True, 10, 0)],
)
def test_a_file_has_the_unreserved_memory(overcommit: bool, reserved_gib: int, gib: int) -> None:
    vm = replace(VM, memory_reservation_bytes=reserved_gib * GIB)
    assert swap_bytes(vm, ClusterSpec("c", memory_overcommit=overcommit)) == gib * GIB


@given(st.lists(st.tuples(st.integers(1, 4), st.sampled_from("ab"), st.integers(0, 8))))
def test_datastores_count_the_files_that_there_are(steps: list[tuple[int, str, int]]) -> None:
    volumes = Volumes("san", [DatastoreSpec("a", 10), DatastoreSpec("b", 10)])
    files = SwapFiles(volumes)
    for vm, name, size in steps:
        before, file = dict(files.files), SwapFile(name, size) if size else None
        others = sum(its for n, (where, its) in before.items() if where == name and n != vm)
        with suppress(DatastoreFull):
            files.set(vm, file)
        assert files.files.get(vm) == (file if others + size <= 10 else before.get(vm))
        for use in volumes.use():
            there = sum(its for where, its in files.files.values() if where == use.name)
            assert use.swap_bytes == use.allocated_bytes == there
