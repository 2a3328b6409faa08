"""Designs and moves on the command line: both carry the same things over."""

from __future__ import annotations

from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter.resolved import is_resolved, resolved_text
from cluster.files.datacenter.states.description import describe, undescribed
from fusion.spec import Datacenter
from tests.cluster.files.datacenter.designs.estates import (
    CEPH,
    DESIGN,
    ESTATE,
    NEW,
    OLD,
    VM,
    ZFS,
    Files,
    san,
    used_gib,
    vms_of,
)
from tests.support.commands.cli_output import Fusion

PLATFORM = {key: value for key, value in DESIGN.items() if key != "replaces"}


@pytest.fixture
def move(files: Files, fusion: Fusion):
    def moved(old: dict | str, new: dict, *options: str) -> tuple[Datacenter, dict[str, Any]]:
        source = old if isinstance(old, str) else files.write(old, name="old")
        out = files.folder / "out"
        target = files.write(new, name="new")
        answer = fusion("study", source, "--into", target, f"--report={out}", "--json", *options)
        assert not is_resolved((out / "after.yaml").read_text(encoding="utf-8"))
        dropped: dict[str, list[str]] = {}
        for each in answer.document["dropped"]:
            dropped.setdefault(each["key"], []).extend(each["names"])
        return load(str(out / "after.yaml")), dropped

    return moved


def test_validate_lists_what_was_dropped(files: Files, fusion: Fusion) -> None:
    design = files.write(ESTATE, DESIGN)
    assert "  vms.pinned_to (db): the hosts are replaced" in fusion("validate", design).out
    listed = fusion("validate", design, "--json").document["dropped"]
    assert {"key": "vms.pinned_to", "names": ["db"], "why": "the hosts are replaced"} in listed
    assert "dropped" not in fusion("validate", files.write(ESTATE), "--json").document


@pytest.mark.parametrize("storage", [CEPH, ZFS, san(lun=0)])
def test_a_move_carries_over_what_a_design_does(files: Files, move, storage) -> None:
    after, dropped = move(ESTATE, PLATFORM | {"storage": storage})
    design = files.load(ESTATE, DESIGN | {"storage": storage})
    assert (after.clusters, after.services) == (design.clusters, design.services)
    assert after.clients == design.clients
    for name, vm in vms_of(design).items():
        moved = vms_of(after)[name]
        assert (moved.ha, moved.counted_bytes, moved.cpu_mhz) == (
            vm.ha,
            vm.counted_bytes,
            vm.cpu_mhz,
        )
    assert sum(used_gib(after).values()) == 400
    assert dropped == files.dropped(ESTATE, DESIGN)


def test_references_follow_renamed_vms_and_take_in_no_others(move) -> None:
    there = PLATFORM | {
        "vms": [{"name": name, **VM} for name in ("db", "web-9")],
        "services": [{"name": "shop", "needs": {"all": "web-*"}}],
        "clients": [{"vms": "all"}],
    }
    after, dropped = move(ESTATE, there)
    assert {each.name: each.vms for each in after.services} == {
        "shop": ("web-9",),
        "shop-2": ("web-1", "web-2", "web-3", "db-2"),
    }
    own = [each.vm for each in after.clients if each.name.startswith("client-")]
    assert (own, dropped["services.name"]) == (["db", "web-9", "db-2"], ["shop"])


def test_a_service_moves_only_if_it_can_be_up(move) -> None:
    services = [
        {"name": "any", "needs": {"any": "db, ci-1"}, "wants": {"all": "ci-*"}},
        {"name": "all", "needs": {"all": "db, ci-1"}},
        {"name": "most", "needs": {"majority": "web-*, ci-*"}},
        {"name": "half", "needs": {"majority": "web-[12], ci-*"}},
    ]
    after, dropped = move(ESTATE | {"services": services}, PLATFORM, "--map", "test=")
    assert [each.name for each in after.services] == ["any", "most"]
    assert (dropped["vms"], dropped["services"]) == (["ci-1", "ci-2"], ["all", "half"])
    assert used_gib(after) == {"ceph": 300}


def test_vms_without_room_are_left_out_of_the_file(move) -> None:
    old = {
        "hosts": [{"name": "esx", **OLD}],
        "vms": [
            {"name": "small", **VM},
            {"name": "large", **VM, "memory": "100GiB"},
            {"name": "off", **VM, "memory": "100GiB", "start": False},
        ],
        "clients": [{"vms": ["small", "large"]}],
    }
    after, dropped = move(old, {"hosts": [NEW[0] | {"memory": "64GiB"}]})
    assert (list(vms_of(after)), [each.vm for each in after.clients]) == (["small"], ["small"])
    assert dropped["vms"] == ["large", "off"]


def test_the_file_after_a_move_needs_no_other(files: Files, move) -> None:
    (files.folder / "load.txt").write_text("10\n20.25\n")
    vm = {"name": "v{}", "count": 2, "workload": {"kind": "trace", "file": "load.txt"}, **VM}
    move({"hosts": [{"name": "esx", **OLD}], "vms": [vm]}, PLATFORM)
    (files.folder / "load.txt").unlink()
    after = files.load({"base": "out/after.yaml", "vms": [{"match": "v1", "boot": "1m"}]})
    assert [tuple(each.spec.workload.samples) for each in after.vms] == [(10, 20.25)] * 2


@pytest.mark.parametrize("options", [(), ("--lose", "host:any"), ("--grow", "3%/month")])
def test_studies_accept_designs_results_and_states(files: Files, fusion, move, options) -> None:
    after, _ = move(ESTATE, PLATFORM)
    state = files.folder / "state.yaml"
    state.write_text(resolved_text(after), encoding="utf-8")
    answer = fusion("study", str(files.folder / "out/after.yaml"), *options)
    assert answer.code == 0
    assert fusion("study", str(state), *options).out == answer.out
    assert fusion("study", files.write(ESTATE, DESIGN), *options).code == 0


def test_a_state_moves_like_its_file(files: Files, move) -> None:
    state = files.folder / "state.yaml"
    state.write_text(resolved_text(files.load(ESTATE)), encoding="utf-8")
    (of_state, _), (of_file, _) = move(str(state), PLATFORM), move(ESTATE, PLATFORM)
    assert (vms_of(of_state), of_state.clusters) == (vms_of(of_file), of_file.clusters)
    assert [each.vms for each in of_state.services] == [each.vms for each in of_file.services]


@pytest.mark.parametrize("scenario", ["ha", "hyperconverged", "replicated-zfs", "vsan-two-nodes"])
def test_the_description_of_a_state_has_its_hardware_and_vms(scenario: str) -> None:
    state = load(scenario)
    described = describe(state).expand()
    assert (described.hosts, described.arrays) == (state.hosts, state.arrays)
    assert (described.clusters, vms_of(described)) == (state.clusters, vms_of(state))


def test_what_a_description_lacks_is_named() -> None:
    assert {"networks", "second_site"} <= {each.key for each in undescribed(load("everything"))}


def test_a_repeated_into_is_refused(files: Files, fusion: Fusion) -> None:
    answer = fusion("study", "demo", "--into", "ha", "--into", "demo")
    assert answer.code == 2
    assert "--compare ha --compare demo" in answer.err


@pytest.mark.parametrize(("counts", "says_used"), [(None, True), ("configured", False)])
def test_a_move_states_the_assumptions_of_its_result(files: Files, fusion, counts, says_used):
    own_rule = {"clusters": [{"name": "new", "memory_overcommit": {"counts": counts}}]}
    new = PLATFORM | {"storage": CEPH} | (own_rule if counts else {})
    source, target = files.write(ESTATE, name="old"), files.write(new, name="new")
    assumed = "\n".join(fusion("study", source, "--into", target, "--json").document["assumptions"])
    assert ("used memory counts" in assumed) is says_used
    assert "take no space" not in assumed
    assert "4 to 8 GiB of memory per OSD" in assumed
    assert "not modelled: how long the move takes" in assumed
    assert "not modelled: single-disk failures; storage traffic" in assumed


def test_a_design_without_new_storage_is_refused(files: Files) -> None:
    design = {key: value for key, value in DESIGN.items() if key != "storage"}
    assert "no new datastore for the volumes on gold, silver" in files.refusal(ESTATE, design)


@pytest.mark.parametrize(("replaced", "warns"), [([], True), (["storage"], False)])
def test_a_pool_that_gets_no_volumes_is_named(files: Files, fusion, replaced, warns) -> None:
    design = files.write(ESTATE, DESIGN | {"replaces": ["hosts", "clusters", *replaced]})
    assert ("no VM has a volume on ceph" in fusion("validate", design).err) is warns


def test_vms_dont_move_into_their_own_design(files: Files, fusion) -> None:
    design = files.write(ESTATE, DESIGN)
    answer = fusion("study", files.write(ESTATE, name="old"), "--into", design)
    assert (answer.code, "already has these VMs" in answer.err) == (2, True)


def test_a_move_names_the_memory_rule_that_it_brings(files: Files, fusion) -> None:
    source, target = files.write(ESTATE, name="old"), files.write(PLATFORM, name="new")
    assumed = fusion("study", source, "--into", target, "--json").document["assumptions"]
    assert any("inherits the old memory rule (used memory, ratio 1)" in it for it in assumed)


def test_a_healthy_pool_in_a_state_lacks_nothing(files: Files) -> None:
    assert "storage.pools" not in [each.key for each in undescribed(files.load(ESTATE, DESIGN))]
