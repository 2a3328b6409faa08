"""A pool that is stretched over two rooms is refused as not modelled, however it is written."""

import pytest

from cluster.files.datacenter import load
from fusion.errors import InvalidInput
from tests.support.placement.designs import written


def refusal(folder, **keys):
    size = {"count": 2, "cores": 8, "memory": "64GiB"}
    hosts = [{"name": f"{room}{{}}", "rack": room, **size} for room in "abc"]
    pool = {"name": "tank", "like": "ceph", "hosts": ["a*", "b*"], "disks": "1TiB", **keys}
    with pytest.raises(InvalidInput) as raised:
        load(written(folder, {"hosts": hosts, "storage": {"pools": [pool]}}))
    return str(raised.value)


@pytest.mark.parametrize(
    "keys",
    [
        {"copies": 4, "domain": "rack"},
        {"domain": "rack"},
        {"domain": "datacenter"},
        {"like": "ceph-stretched"},
        {"stretch_mode": True},
        {"tiebreaker": "c1"},
        {"monitors": ["a1", "b1", "c1"]},
        {"monitors": ["a1", "b1", "arbiter"]},
    ],
)
def test_a_stretched_pool_is_not_modelled(tmp_path, keys):
    assert "stretched Ceph or vSAN cluster is not modelled" in refusal(tmp_path, **keys)


@pytest.mark.parametrize(
    "keys", [{"copies": 5}, {"domain": "rack", "hosts": "a*"}, {"monitors": ["a1", "b1", "b3"]}]
)
def test_other_errors_keep_their_advice(tmp_path, keys):
    assert "not modelled" not in refusal(tmp_path, **keys)
