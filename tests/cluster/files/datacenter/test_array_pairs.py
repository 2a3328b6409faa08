"""Arrays with a standby in a datacenter file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter_json import from_json, to_json
from fusion.errors import InvalidInput
from fusion.spec import Datacenter


def loaded(tmp_path: Path, top: str, host: str = "cna-1") -> Datacenter:
    path = tmp_path / "dc.yaml"
    hosts = f"hosts: [{{name: {host}, cores: 16, mhz: 2600, memory: 64GiB}}]"
    path.write_text(f"{hosts}\n{top}\n", encoding="utf-8")
    return load(str(path))


def arrays(*entries: str) -> str:
    stores = (f"datastores: [{{name: ds-{k}, capacity: 1TiB}}]" for k in range(len(entries)))
    listed = ", ".join(f"{{name: {one}, {its}}}" for one, its in zip(entries, stores, strict=True))
    return f"arrays: [{listed}]"


@pytest.mark.parametrize(
    ("storage", "nodes"),
    [
        ("", ()),
        ("standby: true", ("san-1-a", "san-1-b")),
        (arrays("x", "y, standby: true"), ("y-a", "y-b")),
        (f"standby: true, {arrays('x', 'y, standby: false')}", ("x-a", "x-b")),
        ("standby: true, lease: 6500ms, renewal: 2s", ("san-1-a", "san-1-b")),
        ("lease: 6s", ()),
    ],
)
def test_arrays_with_a_standby(tmp_path: Path, storage: str, nodes: tuple[str, ...]) -> None:
    datacenter = loaded(tmp_path, f"storage: {{{storage}}}")
    assert datacenter.array_nodes == nodes
    assert from_json(to_json(datacenter)) == datacenter


@pytest.mark.parametrize(
    ("top", "sentence"),
    [
        (
            "storage: {standby: true, lease: 6s}",
            r"storage.lease: 6s can expire before an array's standby has taken over \(up to "
            r"4.5s\), .* use at least 6.5s with a storage.renewal of 2s",
        ),
        (
            "heartbeat: {interval: 2s}\nstorage: {standby: true, renewal: 3s}",
            "storage.lease: 9s can expire before",
        ),
        (
            f"storage: {{{arrays('x, standby: true', 'x-b')}}}",
            r"storage.arrays\[1\].name: 'x-b' is already used by a node of array x",
        ),
        (
            f"storage: {{{arrays('cna, standby: true')}}}",
            r"hosts\[0\].name: 'cna-a' is already used by a node of array cna",
        ),
        (
            f"storage: {{{arrays('vrm, standby: true')}}}",
            r"storage.arrays\[0\].name: 'vrm' is reserved for another datacenter component",
        ),
        (
            f"vrm: {{standby: true}}\nstorage: {{{arrays('vrm-1, standby: true')}}}",
            r"storage.arrays\[0\].name: 'vrm-1' is already used by a node of the VRM",
        ),
        (
            "faults: {array_node_loss: {after: 1m, lasts: 1s}}",
            "faults.array_node_loss: no array has a standby; add",
        ),
    ],
)
def test_mistakes(tmp_path: Path, top: str, sentence: str) -> None:
    with pytest.raises(InvalidInput, match=sentence):
        loaded(tmp_path, top, host="cna-a")
