"""Traffic between VMs in a datacenter file."""

from __future__ import annotations

import math
import re
from pathlib import Path

import pytest

from cluster.cli.manual import pages
from cluster.files.datacenter import load
from cluster.files.datacenter.schema.traffic_schema import Traffic
from cluster.files.datacenter_json import from_json, to_json
from fusion.errors import InvalidInput
from fusion.settings.traffic import RequestSpec, TransferSpec
from fusion.spec import Datacenter

FILE = """
hosts: [{name: "a-{}", count: 2, cores: 8, mhz: 2600, memory: 64GiB}]
vms:
  - {name: "web-{}", count: 3, vcpus: 1, mhz: 1000, memory: 1GiB}
  - {name: "db-{}", count: 2, vcpus: 1, mhz: 1000, memory: 1GiB}
"""

MANUAL = """
hosts: [{name: cna-01, cores: 8, mhz: 2600, memory: 64GiB}]
vms:
  - &vm {name: "web-{:02d}", count: 3, vcpus: 1, mhz: 1000, memory: 1GiB}
  - {<<: *vm, name: "db-{:02d}", count: 2}
  - {<<: *vm, name: nas, count: 1}
"""


def written(folder: Path, traffic: str, more: str = "") -> Datacenter:
    path = folder / "dc.yaml"
    path.write_text(f"{FILE}\ntraffic: [{traffic}]\n{more}", encoding="utf-8")
    return load(str(path))


def test_each_sender_has_one_of_the_receivers(tmp_path: Path) -> None:
    datacenter = written(tmp_path, '{from: "web-{}", to: "db-{}"}')
    found = datacenter.traffic
    assert not found.transfers
    assert found.requests == (
        RequestSpec("traffic", "web-1", "db-1", 80),
        RequestSpec("traffic", "web-2", "db-2", 80),
        RequestSpec("traffic", "web-3", "db-1", 80),
    )
    assert from_json(to_json(datacenter)) == datacenter


def test_requests_have_an_interval_and_sizes(tmp_path: Path) -> None:
    keys = "name: sql, port: 5432, every: 20ms, time_limit: 1s, request: 200B, response: 1MiB"
    (found,) = written(tmp_path, f"{{from: web-1, to: db-1, {keys}}}").traffic.requests
    assert found == RequestSpec("sql", "web-1", "db-1", 5432, 0.02, 1.0, 200, 1 << 20)


def test_bulk_data_can_have_a_rate_and_an_end(tmp_path: Path) -> None:
    ends = "from: [db-1, db-2], to: web-1"
    text = f"{{name: a, {ends}, kind: bulk}}, "
    text += f"{{name: b, {ends}, kind: bulk, rate: 1Gbit/s, size: 1GB, packet: 64B, port: 873}}"
    datacenter = written(tmp_path, text)
    free, _, limited, _ = datacenter.traffic.transfers
    assert free == TransferSpec("a", "db-1", "web-1", 80, math.inf, math.inf)
    assert limited == TransferSpec("b", "db-1", "web-1", 873, 1e9, 1e9, 64)
    assert from_json(to_json(datacenter)) == datacenter


def test_a_vm_does_not_send_to_itself(tmp_path: Path) -> None:
    found = written(tmp_path, "{from: all, to: all}").traffic.requests
    assert [(each.sender, each.receiver) for each in found] == [
        ("web-1", "web-2"),
        ("web-2", "web-3"),
        ("web-3", "db-1"),
        ("db-1", "db-2"),
        ("db-2", "web-1"),
    ]


def test_traffic_without_networks_has_an_open_one(tmp_path: Path) -> None:
    with_traffic = written(tmp_path, "{from: web-1, to: db-1}").network
    written_out = written(tmp_path, "{from: web-1, to: db-1}", "networks: {}").network
    assert with_traffic is not None
    assert with_traffic == written_out
    assert written(tmp_path, "").network is None


@pytest.mark.parametrize(
    ("traffic", "sentence"),
    [
        ("{to: db-1}", "traffic[0].from: missing; for example, from: web-1"),
        ("{from: db-1}", "traffic[0].to: missing; for example, to: web-1"),
        ("{from: wbe-1, to: db-1}", "traffic[0].from[0]: VM 'wbe-1' not found in this file; did"),
        ("{from: web-1, to: [db-1, d]}", "traffic[0].to[1]: VM 'd' not found in this file"),
        ("{from: all, to: db-1}", "traffic[0].to: db-1 would send to itself; specify another VM"),
        (
            "{from: web-1, to: db-1, kind: bulk, every: 1s}",
            "traffic[0].every: only valid with kind: req",
        ),
        (
            "{from: web-1, to: db-1, rate: 1Gbit/s}",
            "traffic[0].rate: only valid with kind: bulk; remove",
        ),
        ("{from: web-1, to: db-1, kind: bluk}", "traffic[0].kind: 'bluk' is not valid; use"),
        (
            "{from: web-1, to: db-1, port: 0}",
            "traffic[0].port: 0 is too small; it must be at least 1",
        ),
        (
            "{from: web-1, to: db-1, kind: bulk, packet: 9}",
            "traffic[0].packet: a packet size of 9 bytes is out",
        ),
        (
            "{from: web-1, to: db-1}, {from: web-2, to: db-1}",
            "traffic[1].name: 'traffic' is already used by traffic[0]; rename one of them",
        ),
        ("{form: web-1, to: db-1}", "traffic[0].form: unknown key; did you mean from?"),
    ],
)
def test_mistakes_have_a_place_and_a_remedy(tmp_path: Path, traffic: str, sentence: str) -> None:
    with pytest.raises(InvalidInput) as refused:
        written(tmp_path, traffic)
    assert sentence in str(refused.value).split("\n")[0]


def test_the_manual_has_all_keys_with_their_defaults(tmp_path: Path) -> None:
    keys = pages.read("file-keys#traffic")
    defaults = dict(re.findall(r"^\| `(\w+)` \| .+? \| `?(.+?)`? \|", keys, re.MULTILINE))
    assert {*defaults} == {*Traffic.key_names()}
    section = pages.read("network#traffic-between-vms")
    (example,) = re.findall(r"```yaml\n(.*?)```", section, re.DOTALL)
    path = tmp_path / "manual.yaml"
    path.write_text(f"{MANUAL}\n{example}", encoding="utf-8")
    traffic = load(str(path)).traffic
    assert [len(traffic.requests), len(traffic.transfers)] == [3, 1]
    usual = RequestSpec("", "", "", 80)
    assert defaults["every"] == f"{usual.every_s:g}s"
    assert defaults["time_limit"] == f"{usual.time_limit_s:g}s"
    assert defaults["request"] == f"{usual.request_bytes >> 10}KiB"
    assert defaults["response"] == f"{usual.response_bytes >> 10}KiB"
