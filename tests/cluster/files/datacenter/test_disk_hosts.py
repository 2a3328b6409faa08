"""Hosts of the local volumes of a file."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from fusion.errors import InvalidInput
from tests.support.storage.local_disks import DISK, HOSTS, SSD, VMS, described

ON_H1 = DISK | {"datastore": "ssd.h1"}
WITHOUT_H1 = {"storage": {"local": [SSD | {"hosts": "h[23]"}]}}


def ruled(kind: str) -> dict[str, Any]:
    rule = {"name": "r", "kind": kind, "vms": ["v1", "v2", "v3"]}
    return {"clusters": [{"name": "main", "rules": [rule]}]}


def hosts_of(folder: Path, **others: Any) -> str:
    """Return the number of the host of each VM's volumes."""
    volumes = [vm.spec.volumes[-1] for vm in described(folder, **others).vms]
    assert all(each.datastore == f"ssd.{each.host}" for each in volumes)
    return "".join(each.host[1] for each in volumes)


@pytest.mark.parametrize(
    ("group", "others", "hosts"),
    [
        ({}, {}, "123"),
        ({"volumes": [{"size": "1TiB"}], "start": False}, {}, "123"),
        ({"pinned_to": "h2"}, {}, "222"),
        ({"initial_host": ["h3", "h1"]}, {}, "313"),
        ({"volumes": [ON_H1, DISK]}, {}, "111"),
        ({"count": 6, "volumes": [DISK | {"size": "50GiB"}]}, {}, "123123"),
        ({}, WITHOUT_H1, "232"),
        ({}, ruled("keep-together"), "111"),
    ],
)
def test_volumes_get_a_host(tmp_path: Path, group: dict, others: dict, hosts: str) -> None:
    assert hosts_of(tmp_path, vms=[VMS | group], **others) == hosts


def test_small_vms_leave_room_for_a_large_one_that_follows(tmp_path: Path) -> None:
    vms = [VMS | {"memory": "10GiB"}, VMS | {"name": "large{}", "count": 1, "memory": "23GiB"}]
    assert hosts_of(tmp_path, vms=vms) == "2321"


@pytest.mark.parametrize(
    ("group", "others", "words"),
    [
        ({"volumes": [ON_H1], "pinned_to": "h2"}, {}, "can't be pinned to h2"),
        ({"volumes": [ON_H1], "initial_host": ["h2"]}, {}, "can't start on h2"),
        ({"volumes": [ON_H1, DISK | {"datastore": "ssd.h2"}]}, {}, "can't access ssd.h2"),
        ({"volumes": [ON_H1]}, ruled("keep-apart"), "rules"),
        ({"fault_tolerance": True}, {}, "can't have a standby"),
        ({"pinned_to": "h1"}, WITHOUT_H1, "h1 doesn't have the local datastore ssd"),
        ({"count": 7, "volumes": [DISK | {"size": "50GiB"}]}, {}, "no host can take VM v7"),
        ({"count": 11, "pinned_to": "h1"}, {}, "thick volumes need"),
        (
            {},
            {"guest_clusters": [{"name": "db", "vms": ["v1", "v2"]}]},
            "can't hold shared volumes",
        ),
        (
            {"volumes": [ON_H1], "cluster": "b"},
            {
                "clusters": [{"name": "a"}, {"name": "b"}],
                "hosts": [HOSTS | {"cluster": "a"}, HOSTS | {"name": "g{}", "cluster": "b"}],
            },
            "not in cluster b",
        ),
    ],
)
def test_mistakes_are_named(tmp_path: Path, group: dict, others: dict, words: str) -> None:
    with pytest.raises(InvalidInput, match=words):
        hosts_of(tmp_path, vms=[VMS | group], **others)
