"""Entries find their VMs by an index, so that loading grows with the file and no faster."""

import json
from fnmatch import fnmatchcase

import pytest

from cluster.files.datacenter.loader import check_file, load
from cluster.files.datacenter.reading.totals import excesses
from fusion.base import name_index

SIZE = {"vcpus": 1, "memory": "1GiB"}


def written(folder, services, *, as_groups=True):
    names = [f"s{number}" for number in range(services)]
    groups = [SIZE | {"name": f"{it}-db-{{}}", "count": 2} for it in names]
    singles = [SIZE | {"name": f"{it}-db-{number}"} for it in names for number in (1, 2)]
    rules = [{"name": it, "kind": "keep-apart", "vms": [f"{it}-db-*"]} for it in names]
    tree = {
        "datacenter": "d",
        "clusters": [{"name": "prod", "rules": rules}],
        "hosts": [{"name": "h{}", "count": 2, "cores": 64, "mhz": 2000, "memory": "512GiB"}],
        "vms": groups if as_groups else singles,
        "services": [{"name": it, "needs": [{"any": f"{it}-db-*"}]} for it in names],
        "clients": [{"vms": [f"{it}-*"]} for it in names],
    }
    path = folder / "d.yaml"
    path.write_text(json.dumps(tree, indent=1))
    return str(path)


def test_services_keep_the_order_of_the_file_and_clients_that_of_their_entry(tmp_path):
    vms = check_file(written(tmp_path, 3)).vms
    wanted = ["s2-db-2", "s0-db-{}", "*-1"]
    assert vms.matching(wanted) == ["s0-db-1", "s0-db-2", "s1-db-1", "s2-db-1", "s2-db-2"]
    assert vms.named(wanted) == ["s2-db-2", "s0-db-1", "s0-db-2", "s1-db-1", "s2-db-1"]
    assert vms.named(["all"]) == list(vms.names)
    assert vms.with_any_of(["s2-db-1", "s0-db-2", "s0-db-1"]) == [vms[0], vms[2]]


@pytest.mark.parametrize("as_groups", [True, False])
def test_comparisons_of_names_grow_like_the_file(as_groups, tmp_path, monkeypatch):
    compared = []

    def compare(name, pattern):
        compared.append(name)
        return fnmatchcase(name, pattern)

    monkeypatch.setattr(name_index, "fnmatchcase", compare)
    load(written(tmp_path, 4, as_groups=as_groups))
    few = len(compared)
    compared.clear()
    load(written(tmp_path, 40, as_groups=as_groups))
    assert 0 < len(compared) <= 10 * few


@pytest.mark.parametrize(
    ("wildcard", "matches"), [("w*", 1001), ("web-1*", 1000), ("*", 2001), ("x*", 0)]
)
def test_the_limits_count_the_groups_that_a_wildcard_can_match(wildcard, matches):
    vms = [{"name": "web-{}", "count": 1000}, {"name": "db-{}", "count": 1000}, {"name": "www"}]
    found = excesses({"vms": vms, "clients": [{"vms": [wildcard]}] * 2000})
    assert [sentence.split()[4] for sentence in found] == [f"{2000 * matches:,}"] * bool(matches)
