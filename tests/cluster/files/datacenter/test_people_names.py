"""Files that name hosts without their domain, and VMs and services in any script."""

import json
from typing import Any

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from tests.support.people import DECOMPOSED, PEOPLE, write_yaml

VM = {"name": "a", "vcpus": 1, "memory": "1GiB"}
HOST = {"cores": 16, "memory": "64GiB"}


def naming_hosts(domain: str) -> dict[str, Any]:
    """Return a file with all keys that name hosts, which it writes with ``domain``."""
    one, two, three, four = (f"esx-0{number}{domain}" for number in range(1, 5))
    rule = {"name": "r", "kind": "vms-to-hosts", "vms": "a", "hosts": f"esx-0[12]{domain}"}
    pool = {"name": "p", "like": "ceph", "disks": "4TiB", "monitors": [one, two, three]}
    return PEOPLE | {
        "clusters": [
            {"name": "c", "rules": [rule], "admission": {"policy": "spare-hosts", "hosts": four}}
        ],
        "networks": {"firewalls": [{"hosts": one, "rules": [{"peers": [two, "vrm"]}]}]},
        "storage": {
            "pools": [pool | {"hosts": f"esx-0?{domain}"}],
            "local": [{"name": "ssd", "hosts": [two, three], "capacity": "1TiB"}],
        },
        "vms": [
            VM | {"initial_host": one, "pinned_to": one},
            VM | {"name": "b", "volumes": [{"size": "1GiB", "datastore": f"ssd.{three}"}]},
        ],
        "services": [],
        "unknown": {"replication": f"ssd.{two}"},
    }


def mistakes(tmp_path, **changes: Any) -> tuple[str, ...]:
    with pytest.raises(DatacenterFileError) as refused:
        load(write_yaml(tmp_path / "dc.yaml", PEOPLE | changes))
    return tuple(refused.value.mistakes)


def test_names_without_their_domain_give_the_same_datacenter(tmp_path):
    short = load(write_yaml(tmp_path / "short.yaml", naming_hosts("")))
    assert short == load(write_yaml(tmp_path / "full.yaml", naming_hosts(".example.org")))
    assert short.vms[0].spec.pinned_to == "esx-01.example.org"


def test_a_name_that_fits_two_hosts_is_the_only_mistake(tmp_path):
    hosts = [*PEOPLE["hosts"], HOST | {"name": "esx-02.example.com"}]
    assert mistakes(tmp_path, hosts=hosts) == (
        "vms[0].initial_host: esx-02 matches several hosts: esx-02.example.org, "
        "esx-02.example.com; "
        "use the full name",
    )


def test_a_full_name_comes_first(tmp_path):
    hosts = [*PEOPLE["hosts"], HOST | {"name": "esx-04"}]
    vms = [*PEOPLE["vms"], VM | {"pinned_to": "esx-04"}]
    found = load(write_yaml(tmp_path / "dc.yaml", PEOPLE | {"hosts": hosts, "vms": vms}))
    assert found.vms[-1].spec.pinned_to == "esx-04"


def test_decomposed_names_give_the_same_datacenter(tmp_path):
    tree = PEOPLE | {
        "clusters": [{"name": "c", "rules": [{"name": "r", "kind": "keep-apart", "vms": "Mül*"}]}],
        "clients": [{"vms": "Müller"}],
        "traffic": [{"from": "Müller", "to": "सेवा"}],
        "networks": {"mirrors": [{"name": "m", "sources": "Müller", "to": "सेवा"}]},
        "services": [
            {"name": "Müller-erp", "needs": [{"all": ["Müller"]}]},
            {"name": "shop", "needs": [{"service": "Müller-erp"}]},
        ],
        "vrm": {"vms": "Müller"},
    }
    decomposed = json.loads(json.dumps(tree, ensure_ascii=False).replace("ü", DECOMPOSED[1:3]))
    expected = load(write_yaml(tmp_path / "a.yaml", tree))
    assert load(write_yaml(tmp_path / "b.yaml", decomposed)) == expected


def test_a_match_finds_a_vm_by_its_decomposed_name(tmp_path):
    write_yaml(tmp_path / "base.yaml", PEOPLE)
    own = {"base": "base.yaml", "vms": [{"match": DECOMPOSED, "boot": "3m"}]}
    boots = {vm.spec.name: vm.spec.boot_s for vm in load(write_yaml(tmp_path / "a.yaml", own)).vms}
    assert boots["Müller"] == 180


def test_the_limit_of_a_name_counts_bytes(tmp_path):
    longest = VM | {"name": "数" * 20 + "-{}", "count": 99}
    tree = PEOPLE | {"vms": [longest], "services": []}
    assert len(load(write_yaml(tmp_path / "a.yaml", tree)).vms[-1].spec.name.encode()) == 63
    (of_group,) = mistakes(tmp_path, vms=[longest | {"count": 100}], services=[], clients=[])
    assert of_group.endswith("is too long; a name can have at most 63 bytes in UTF-8")
    (of_one,) = mistakes(tmp_path, vms=[VM | {"name": "数" * 21 + "a"}])
    assert of_one.startswith("vms[0].name: a name of 64 bytes in UTF-8 is too long")


@pytest.mark.parametrize(
    ("changes", "place"),
    [
        ({"hosts": [HOST | {"name": "主机-{}", "count": 2}]}, "hosts[0].name"),
        ({"clusters": [{"name": "生产"}]}, "clusters[0].name"),
        ({"datacenter": "Köln"}, "datacenter"),
    ],
)
def test_other_names_stay_ascii(tmp_path, changes, place):
    (mistake,) = mistakes(tmp_path, **changes)
    assert mistake.startswith(f"{place}: ")
    assert "only services and VMs without programs can use non-ASCII letters" in mistake


def test_a_vm_with_a_program_needs_a_host_name(tmp_path):
    vms = [*PEOPLE["vms"], VM | {"name": "Köln", "program": {"run": ["sleep", "9"]}}]
    assert mistakes(tmp_path, vms=vms) == (
        "vms[3].name: 'Köln' is not a valid name for a VM with a real program, because it is also "
        "used as the hostname; use ASCII letters, for example Koeln",
    )
