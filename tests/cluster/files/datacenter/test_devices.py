"""Devices of arrays in a datacenter file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter_json import from_json, to_json
from fusion.errors import InvalidInput
from fusion.spec import GIB, Datacenter, DatastoreSpec
from tests.cluster.files.datacenter.test_storage import loaded

DEVICES = "{name: lun-1, size: 2GiB}, {name: lun-2, size: 4GiB}, {name: lun-3, size: 8GiB}"


def with_array(tmp_path: Path, datastores: str, devices: str = DEVICES, vm: str = "") -> Datacenter:
    array = f"{{name: san-1, devices: [{devices}], datastores: [{datastores}]}}"
    return loaded(tmp_path, f"storage: {{arrays: [{array}]}}", vm=vm)


def test_datastores_have_the_size_of_their_devices(tmp_path: Path) -> None:
    found = with_array(tmp_path, "{name: a, devices: [lun-3, lun-1]}, {name: b, capacity: 1GiB}")
    assert found.arrays[0].datastores == (
        DatastoreSpec("a", 10 * GIB, ("lun-3", "lun-1")),
        DatastoreSpec("b", GIB),
    )
    assert from_json(to_json(found)) == found


@pytest.mark.parametrize(
    ("wrong", "sentence"),
    [
        ({"datastores": "{name: a}"}, r"datastores\[0\]: capacity is missing"),
        ({"datastores": "{name: a, capacity: 1GiB, devices: lun-1}"}, "remove capacity"),
        ({"datastores": "{name: a, devices: [lun-4]}"}, r"devices\[0\]: device 'lun-4' not found"),
        (
            {"datastores": "{name: a, devices: [lun-1, lun-1]}"},
            r"devices\[1\]: lun-1 already belongs",
        ),
        (
            {"datastores": "{name: a, devices: lun-1}, {name: b, devices: lun-1}"},
            r"datastores\[1\].devices\[0\]: lun-1 already belongs to datastore a",
        ),
        ({"devices": f"{DEVICES}, {{name: lun-2, size: 1GiB}}"}, r"devices\[3\].name: 'lun-2' is"),
        ({"devices": "{name: lun-1, size: 0}"}, r"devices\[0\].size"),
        ({"vm": ", volumes: [{size: 2GiB, thin: false}]"}, "thick volumes need 4 GiB on a"),
    ],
)
def test_mistakes_name_their_place(tmp_path: Path, wrong: dict[str, str], sentence: str) -> None:
    with pytest.raises(InvalidInput, match=sentence):
        with_array(tmp_path, **{"datastores": "{name: a, devices: [lun-1]}", **wrong})
