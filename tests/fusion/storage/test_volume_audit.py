"""Digests differ exactly where the audit finds a difference."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from fusion.base.volume_id import VolumeId
from fusion.settings.disk_loads import DiskLoad, VolumeQos
from fusion.spec import GIB, VolumeSpec
from fusion.storage.volume_audit import Placed, digest, on_array, on_host

ONE = VolumeSpec("ds", "san", GIB)


@pytest.mark.parametrize(
    ("changed", "aspects"),
    [
        ({"name": "other"}, []),
        ({"attachment": 3}, ["attachment"]),
        ({"index": 2}, ["attachment", "attachment"]),
        ({"size_bytes": GIB + 1}, ["size"]),
        ({"qos": VolumeQos(total_iops=20.0)}, ["limits"]),
        ({"qos": VolumeQos(weight=2.0), "disk": DiskLoad()}, ["limits", "load"]),
    ],
)
def test_a_digest_shows_each_difference(changed: dict[str, Any], aspects: list[str]) -> None:
    stored, found = (ONE, ONE), (ONE, replace(ONE, **changed))
    differences = list(on_host(7, stored, found))
    assert [each.aspect for each in differences] == aspects
    assert all(each.stored != each.found for each in differences)
    assert (digest([(7, stored)]) != digest([(7, found)])) == bool(aspects)


def test_a_digest_depends_on_which_vm_has_what_and_not_on_their_order() -> None:
    one, two = (ONE,), (ONE, ONE)
    assert digest([(1, one), (2, two)]) == digest([(2, two), (1, one)])
    assert digest([(1, one), (2, two)]) != digest([(1, two), (2, one)])


STORED = Placed(VolumeId(9), 7, 1, 4, GIB, "ds")


@pytest.mark.parametrize(
    ("found", "aspects"),
    [
        ([STORED], []),
        ([], ["datastore"]),
        ([STORED._replace(vm_number=0)], ["attachment"]),
        ([STORED._replace(attachment=3)], ["attachment"]),
        ([STORED, STORED._replace(vm_number=8)], ["attachment"]),
        ([STORED._replace(size_bytes=1, datastore="other")], ["size", "datastore"]),
    ],
)
def test_differences_of_an_array(found: list[Placed], aspects: list[str]) -> None:
    assert [each.aspect for each in on_array([STORED], found)] == aspects
