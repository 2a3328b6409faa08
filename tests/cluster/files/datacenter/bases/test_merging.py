"""Results of a file with a base: each equals a single file that says the same."""

from dataclasses import replace
from pathlib import Path

import pytest
import yaml

import cluster
from cluster.files.datacenter import load
from cluster.files.datacenter.loader import NO_FILE, check_file
from cluster.files.datacenter.room import foreseen_launch
from cluster.files.datacenter.schema import shapes
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.studies.file_columns import estate_of_file
from fusion.spec import GIB, Constant, Datacenter, VmSpec
from tests.support.bases import NAMED_LISTS, Files

HOSTS = "hosts: [{name: 'h-{}', count: 3, cores: 16, memory: 128GiB}]"
SIZE = "vcpus: 1, memory: 1GiB"
FLAVOURS = "flavours: {s: {vcpus: 1, mhz: 1000, memory: 1GiB}, l: {vcpus: 4, memory: 8GiB}}"
STORE = "datastores: [{name: ds, capacity: 9TiB}]"

#: Keys of a base beside its hosts, those of a later file, and those of the single file.
CASES = {
    "a match changes, and other entries come last": (
        f"vms: [{{name: db-1, {SIZE}}}, {{name: web, {SIZE}}}]",
        f"vms: [{{name: new, {SIZE}}}, {{match: 'db-*', boot: 3m}}]",
        f"vms: [{{name: db-1, {SIZE}, boot: 3m}}, {{name: web, {SIZE}}}, {{name: new, {SIZE}}}]",
    ),
    "a match leaves the entries of its own file alone": (
        f"vms: [{{name: a, {SIZE}}}]",
        f"vms: [{{name: b, {SIZE}}}, {{match: '*', boot: 3m}}]",
        f"vms: [{{name: a, {SIZE}, boot: 3m}}, {{name: b, {SIZE}}}]",
    ),
    "the later match wins": (
        f"vms: [{{name: 'a-{{}}', count: 3, {SIZE}}}]",
        "vms: [{match: a-2, boot: 1m}, {match: 'a-*', boot: 2m}]",
        f"vms: [{{name: 'a-{{}}', count: 3, {SIZE}, boot: 2m}}]",
    ),
    "a value under match replaces whole": (
        f"vms: [{{name: a, {SIZE}, cpu: {{shares: 5, limit: 1GHz}}}}]",
        "vms: [{match: a, cpu: {shares: 7}}]",
        f"vms: [{{name: a, {SIZE}, cpu: {{shares: 7}}}}]",
    ),
    "a whole group can grow": (
        f"vms: [{{name: 'a-{{}}', count: 2, {SIZE}}}]",
        "vms: [{match: 'a-{}', count: 4}, {match: 'a-*', boot: 1m}]",
        f"vms: [{{name: 'a-{{}}', count: 4, {SIZE}, boot: 1m}}]",
    ),
    "a group can shrink below a changed member": (
        f"vms: [{{name: 'a-{{}}', count: 4, {SIZE}}}]",
        "vms: [{match: a-4, boot: 1m}, {match: 'a-{}', count: 2}]",
        f"vms: [{{name: 'a-{{}}', count: 2, {SIZE}}}]",
    ),
    "a flavour displaces sizes": (
        f"{FLAVOURS}\nvms: [{{name: a, {SIZE}, mhz: 900}}]",
        "vms: [{match: a, flavour: l}]",
        f"{FLAVOURS}\nvms: [{{name: a, flavour: l}}]",
    ),
    "a flavour displaces flavours": (
        f"{FLAVOURS}\nvms: [{{name: a, flavours: [s]}}]",
        "vms: [{match: a, flavour: l}]",
        f"{FLAVOURS}\nvms: [{{name: a, flavour: l}}]",
    ),
    "sizes displace a flavour": (
        f"{FLAVOURS}\nvms: [{{name: a, flavour: s}}]",
        "vms: [{match: a, vcpus: 2, memory: 3GiB}]",
        "vms: [{name: a, vcpus: 2, memory: 3GiB}]",
    ),
    "one size keeps the others of the flavour": (
        f"{FLAVOURS}\nvms: [{{name: a, flavour: s}}]",
        "vms: [{match: a, memory: 3GiB}]",
        "vms: [{name: a, vcpus: 1, mhz: 1000, memory: 3GiB}]",
    ),
    "mappings merge": (
        f"heartbeat: {{interval: 2s, misses: 4}}\n{FLAVOURS}\nvms: [{{name: a, flavour: l}}]",
        "heartbeat: {misses: 5}\nflavours: {l: {memory: 9GiB}}",
        "heartbeat: {interval: 2s, misses: 5}\nvms: [{name: a, vcpus: 4, memory: 9GiB}]",
    ),
    "lists without required names replace": (
        f"vms: [{{name: a, {SIZE}}}]\nclients: [{{vms: a}}]\n"
        f"storage: {{lease: 20s, arrays: [{{name: old, {STORE}}}]}}",
        f"clients: [{{vms: a, name: b}}]\nstorage: {{arrays: [{{name: new, {STORE}}}]}}",
        f"vms: [{{name: a, {SIZE}}}]\nclients: [{{vms: a, name: b}}]\n"
        f"storage: {{lease: 20s, arrays: [{{name: new, {STORE}}}]}}",
    ),
    "a list in a mapping has matches, also as a single entry": (
        "networks: {port_groups: {name: web, vlan: 5}}",
        "networks: {port_groups: {match: web, vlan: 6}}",
        "networks: {port_groups: [{name: web, vlan: 6}]}",
    ),
    "a list two mappings down has matches": (
        f"vms: [{{name: a, {SIZE}}}]\nstudy: {{prices: {{kwh: 1, tiers: [{{name: t, vms: a}}]}}}}",
        "study: {prices: {tiers: [{match: t, level: 9}]}}",
        f"vms: [{{name: a, {SIZE}}}]\n"
        "study: {prices: {kwh: 1, tiers: [{name: t, vms: a, level: 9}]}}",
    ),
    "the default cluster can be matched": (
        "",
        "clusters: [{match: default, ha: false}]",
        "clusters: [{name: default, ha: false}]",
    ),
    "a new cluster takes the place of the default": (
        "",
        "clusters: [{name: own}]",
        "clusters: [{name: own}]",
    ),
    "two names of one key": ("hosts_per_actor: 2", "hosts_per_process: 3", "hosts_per_actor: 3"),
    "a second site has a name or a file": (
        "second_site: {file: missing.yaml, delay: 9ms}",
        "second_site: {name: other}",
        "second_site: {name: other, delay: 9ms}",
    ),
}


def vms_of(datacenter: Datacenter) -> dict[str, VmSpec]:
    return {vm.spec.name: vm.spec for vm in datacenter.vms}


@pytest.mark.parametrize("case", CASES)
def test_a_file_with_a_base_equals_a_single_file(files: Files, case: str) -> None:
    base, own, single = CASES[case]
    files.write("estate.yaml", f"datacenter: d\n{HOSTS}\n{base}")
    expected = files.load(f"datacenter: d\n{HOSTS}\n{single}", "single.yaml")
    assert files.load(f"base: estate.yaml\n{own}") == expected


def test_match_works_in_all_lists_whose_entries_require_a_name() -> None:
    def lists_of(kind: object, place: str) -> list[str]:
        if shapes.named_entries(kind):
            return [place.lstrip(".")]
        entry = shapes.entry_of(kind)
        keys = () if entry is None else entry.key_names()
        return [it for key in keys for it in lists_of(entry.type_of(key), f"{place}.{key}")]

    assert sorted(lists_of(DatacenterFile, "")) == sorted(NAMED_LISTS)


def test_the_name_is_that_of_the_base_or_else_of_the_file(files: Files) -> None:
    files.write("estate.yaml", HOSTS)
    assert files.load("base: estate.yaml").name == "mine"
    assert files.load("base: demo") == load("demo")


def test_a_dictionary_can_have_a_base(files: Files) -> None:
    files.write("estate.yaml", f"datacenter: d\n{HOSTS}")
    keys = {"base": "estate.yaml", "hosts": [{"match": "h-2", "rack": "r2"}]}
    assert load(NO_FILE, replaced=keys) == files.load(keys)


def test_replaced_keys_replace_the_merged_result(files: Files) -> None:
    files.write("estate.yaml", f"{HOSTS}\nheartbeat: {{misses: 9}}\nvms: [{{name: a, {SIZE}}}]")
    files.write("mine.yaml", "base: estate.yaml\nvms: [{match: a, boot: 3m}]")
    replaced = yaml.safe_load(f"heartbeat: {{interval: 2s}}\nvms: [{{name: b, {SIZE}}}]")
    datacenter = load("mine.yaml", replaced=replaced)
    assert (list(vms_of(datacenter)), datacenter.heartbeat_misses) == (["b"], 3)


def test_loading_leaves_the_parsed_base_unchanged(files: Files) -> None:
    before = files.load(f"{HOSTS}\nvms: [{{name: 'a-{{}}', count: 2, {SIZE}}}]", "estate.yaml")
    files.load("base: estate.yaml\nvms: [{match: a-1, boot: 3m}, {match: '*', ha: false}]")
    assert load("estate.yaml") == before


GROUPS = f"""
datacenter: d
{FLAVOURS}
hosts:
  - name: "h-{{}}"
    count: 5
    cores: 16
    mhz: [2000, 2200, 2400]
    memory: 128GiB
    power: [{list(range(100, 111))}, {list(range(200, 211))}]
vms:
  - name: "web-{{:02d}}"
    count: 7
    first: 3
    flavours: [s, l]
    initial_host: [h-1, h-2, h-3]
    workload: {{kind: sine, mean: 50, amplitude: 20, period: 7h, phase: spread}}
  - {{name: "app-{{}}", count: 6, flavour: l}}
  - {{name: "traced-{{}}", {SIZE}, workload: {{kind: traces, folder: loads}}}}
  - {{name: "own-{{}}", count: 5, {SIZE}, belongs_to_host: true}}
clients: [{{vms: "web-{{:02d}}"}}]
storage: {{pools: [{{name: pool, like: ceph, hosts: "h-{{}}", disks: 4TiB}}]}}
"""


@pytest.fixture
def groups(files: Files) -> Datacenter:
    for number in range(1, 5):
        files.write(f"loads/vm-{number}", f"{number}\n{10 * number}\n")
    return files.load(GROUPS, "estate.yaml")


@pytest.mark.parametrize("match", ["web-05", "web-0[48]", "app-2", "traced-3", "own-4", "*[13]"])
def test_other_members_stay_as_they_were(files: Files, groups: Datacenter, match: str) -> None:
    changed = files.load(f"base: estate.yaml\nvms: [{{match: '{match}', shutdown: 7s}}]")
    matched = [name for name in vms_of(groups) if Path(name).match(match)]
    assert [vm.name for vm in vms_of(changed).values() if vm.shutdown_s == 7] == matched
    restored = tuple(replace(vm, spec=replace(vm.spec, shutdown_s=5.0)) for vm in changed.vms)
    assert replace(changed, vms=restored) == groups
    assert foreseen_launch(changed).row_of == foreseen_launch(groups).row_of


def test_a_host_of_a_group_keeps_its_speed_power_and_pool(files: Files, groups: Datacenter) -> None:
    changed = files.load("base: estate.yaml\nhosts: [{match: 'h-[24]', boot: 2m}]")
    assert [host.boot_s for host in changed.hosts] == [0, 120, 0, 120, 0]
    assert tuple(replace(host, boot_s=0.0) for host in changed.hosts) == groups.hosts
    assert changed.arrays == groups.arrays


def test_studies_see_the_same_members(files: Files) -> None:
    files.write("estate.yaml", GROUPS.replace(", belongs_to_host: true", "").replace("traced", "t"))
    for number in range(1, 5):
        files.write(f"loads/vm-{number}", f"{number}\n")
    files.write("mine.yaml", "base: estate.yaml\nvms: [{match: '*[35]', boot: 1m}]")
    ours, theirs = (estate_of_file(check_file(it)) for it in ("mine.yaml", "estate.yaml"))
    assert ours.vm_first_host.tolist() == theirs.vm_first_host.tolist()
    assert ours.load.demand_mhz(1000.0).tolist() == theirs.load.demand_mhz(1000.0).tolist()


def test_matched_members_take_a_new_list_in_turn(files: Files, groups: Datacenter) -> None:
    own = "{match: 'web-0[458]', initial_host: [h-4, h-5]}, {match: web-05, boot: 1m}"
    changed = files.load(f"base: estate.yaml\nvms: [{own}]")
    hosts = [vm.initial_host for vm in changed.vms[:7]]
    assert hosts == ["h-1", "h-4", "h-5", "h-1", "h-2", "h-4", "h-1"]


def test_a_member_can_be_pinned_to_its_own_host(files: Files, groups: Datacenter) -> None:
    changed = files.load("base: estate.yaml\nvms: [{match: web-04, pinned_to: h-2}]")
    assert vms_of(changed)["web-04"].pinned_to == "h-2"


def test_one_size_changes_the_flavour_of_each_member(files: Files, groups: Datacenter) -> None:
    changed = vms_of(files.load("base: estate.yaml\nvms: [{match: 'web-0[39]', memory: 2GiB}]"))
    sizes = [(changed[it].vcpus, changed[it].memory_bytes // GIB) for it in ("web-03", "web-09")]
    assert sizes == [(1, 2), (4, 2)]


def test_a_group_keeps_its_members_without_its_traces(files: Files, groups: Datacenter) -> None:
    own = "{match: 'traced-*', workload: {kind: constant, percent: 3}}"
    changed = vms_of(files.load(f"base: estate.yaml\nvms: [{own}]"))
    assert [vm.workload for vm in changed.values() if "traced" in vm.name] == [Constant(3)] * 4


def test_a_later_file_changes_other_members_of_the_same_group(files: Files) -> None:
    files.write("estate.yaml", f"{HOSTS}\nvms: [{{name: 'a-{{}}', count: 3, {SIZE}}}]")
    files.write("team.yaml", "base: estate.yaml\nvms: [{match: 'a-[12]', boot: 1m}]")
    changed = files.load("base: team.yaml\nvms: [{match: a-2, boot: 2m}, {match: '*', count: 4}]")
    assert [vm.spec.boot_s for vm in changed.vms] == [60, 120, 10, 10]
    assert {vm.group for vm in changed.vms} == {"a-1..a-4"}


@pytest.mark.parametrize(
    ("match", "matched"),
    [
        ("esx-2", ["esx-2.a.org"]),
        ("esx-[12]", ["esx-1.a.org", "esx-2.a.org", "esx-1.b.org"]),
        ("esx-1.b.org", ["esx-1.b.org"]),
        ("*1", ["bare-1"]),
    ],
)
def test_hosts_match_without_their_domain_if_no_full_name_does(
    files: Files, match: str, matched: list[str]
) -> None:
    size = {"cores": 8, "memory": "64GiB"}
    hosts = [{"name": "esx-{}.a.org", "count": 2}, {"name": "esx-1.b.org"}, {"name": "bare-1"}]
    files.write("estate.yaml", {"hosts": [host | size for host in hosts]})
    changed = files.load({"base": "estate.yaml", "hosts": [{"match": match, "rack": "R1"}]})
    assert [host.name for host in changed.hosts if host.rack == "R1"] == matched


def test_a_match_is_composed_like_names(files: Files) -> None:
    files.write("estate.yaml", f"{HOSTS}\nvms: [{{name: caf\u00e9-1, {SIZE}}}]")
    changed = files.load("base: estate.yaml\nvms: [{match: 'cafe\u0301-*', boot: 1m}]")
    assert changed.vms[0].spec.boot_s == 60


def test_a_note_names_the_place_in_its_own_file(files: Files) -> None:
    hosts = "hosts: [{name: h, cluster: a, cores: 8, memory: 64GiB}]"
    files.write("estate.yaml", f"{hosts}\nclusters: [{{name: a, isolation_delay: 1m}}]")
    changed = files.load("base: estate.yaml\nclusters: [{name: b, isolation_delay: 1m}]")
    assert [note.partition(":")[0] for note in changed.notes] == [
        *("clusters[0].isolation_delay in estate.yaml", "clusters[0].isolation_delay")
    ]


def test_a_member_runs_in_another_cluster_than_its_group(files: Files) -> None:
    base = f"clusters: [{{name: a}}]\n{HOSTS}\nvms: [{{name: 'v-{{}}', count: 3, {SIZE}}}]"
    own = """
    base: estate.yaml
    clusters: [{name: b}]
    hosts: [{match: "*", cluster: a}, {match: h-3, cluster: b}]
    vms: [{match: "*", cluster: a}, {match: v-2, cluster: b}]
    """
    files.write("estate.yaml", base)
    with cluster.Datacenter.simulate(files.write("mine.yaml", own)) as running:
        assert [vm.host == "h-3" for vm in running.vms] == [False, True, False]
