"""``survey --quick --compare`` simulates small designs, and puts them side by side."""

import json
import re
from xml.etree import ElementTree

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter.resolved import resolved_text
from tests.cluster.tools.survey.few_failures import only_failures

VM = {"vcpus": 1, "memory": "4GiB", "boot": "4s"}
PROTECTED = {"fault_tolerance": {"interval": "200ms"}}
SERVICES = [{"name": name, "needs": [{"all": name}]} for name in ("db", "web")]
CEPH = {
    "pools": [{"name": "ceph", "like": "ceph", "hosts": "h*", "disks": "1TiB", "used": "500GiB"}]
}
ZFS = {"local": [{"name": "zfs", "hosts": "h*", "capacity": "1TiB", "replication": "15m"}]}


def written(folder, name, hosts=3, vms=("db", "web", "wiki"), vm=(), **keys):
    """Write a design in which the VMs take turns on the hosts. No service needs the third VM."""
    tree = {
        "hosts": [{"name": "h{}", "count": hosts, "cores": 8, "memory": "16GiB", "dom0": "none"}],
        "vms": [
            VM | {"name": each, "initial_host": f"h{place % hosts + 1}"} | dict(vm)
            for place, each in enumerate(vms)
        ],
        "services": [each for each in SERVICES if each["name"] in vms],
    }
    file = folder / f"{name}.yaml"
    file.write_text(json.dumps(tree | keys), "utf-8")
    return str(file)


def compare(fusion, first, *others, options=("--json",)):
    compared = (word for other in others for word in ("--compare", other))
    return fusion("chaos", "survey", first, "--quick", "--jobs", "1", *compared, *options)


def topics(design, direction):
    return {(each["failure"], each["topic"]) for each in design[direction]}


def test_the_numbers_are_those_of_the_survey_and_the_study(fusion, tmp_path):
    ceph4 = written(tmp_path, "ceph4", 4, storage=CEPH)
    done = compare(
        fusion, written(tmp_path, "san"), written(tmp_path, "ceph3", storage=CEPH), ceph4
    )
    assert done.code == 0
    san, three, four = done.document["designs"]
    alone = fusion("chaos", "survey", ceph4, "--quick", "--jobs", "1", "--json").document
    assert four["survey"] == alone
    fates = [vm for single in alone["singles"] if single["host"] for vm in single["vms"]]
    host = four["failures"]["host"]
    for key, kind in (("restarted", "restarted"), ("stalled", "continued")):
        longest_s = max(vm["longest_s"] for vm in fates if vm["kind"] == kind)
        assert host["worst"][key]["longest_s"] == longest_s

    [pool] = fusion("study", ceph4, "--lose", "host:h1", "--json").document["losses"][0]["pools"]
    assert (host["redundancy"]["back_s"], host["redundancy"]["assumed"]) == (
        pool["rebuilt_s"],
        True,
    )
    assert four["capacity"]["storage_after_failure"]["share"] == pytest.approx(pool["filling"])
    memory = [four["capacity"][key]["share"] for key in ("memory", "memory_after_failure")]
    assert memory == pytest.approx([12 / 64, 12 / 48])
    assert three["failures"]["host"]["redundancy"]["never"]
    assert (san["failures"]["array"]["worst"]["staying_down"], four["failures"]["array"]) == (
        3,
        None,
    )
    assert ("array", "tried") in topics(four, "better")
    assert ("host", "redundancy") in topics(three, "worse")


def test_equal_hosts_take_down_different_services(fusion, tmp_path):
    file = written(tmp_path, "san", 2, vms=("db", "web"))
    first, second = compare(fusion, file, file).document["designs"]
    tried = [it["failure"] for it in first["survey"]["singles"] if it["host"] and it["effects"]]
    assert len(tried) == 1
    assert [it["name"] for it in first["failures"]["host"]["worst"]["services"]] == ["db", "web"]
    assert (second["name"], second["better"], second["worse"]) == ("san.yaml (2)", [], [])


@only_failures("^host ")
def test_replicas_lose_writes_also_outside_services(fusion, tmp_path):
    on_zfs = [VM | {"name": "wiki", "volumes": [{"size": "10GiB", "datastore": "zfs"}]}]
    on_array = [VM | {"name": "db", "volumes": [{"size": "10GiB", "datastore": "lun"}]}]
    storage = ZFS | {
        "arrays": [{"name": "san", "datastores": [{"name": "lun", "capacity": "1TiB"}]}]
    }
    files = [written(tmp_path, f"zfs{hosts}", hosts, storage=storage) for hosts in (2, 3)]
    for file in map(tmp_path.joinpath, files):
        tree = json.loads(file.read_text("utf-8")) | {"vms": on_zfs + on_array}
        file.write_text(json.dumps(tree | {"services": SERVICES[:1]}), "utf-8")
    two, three = (it["failures"]["host"] for it in compare(fusion, *files).document["designs"])
    assert two["worst"]["lost_writes_s"] == three["worst"]["lost_writes_s"] == 900
    assert (two["redundancy"]["never"], three["redundancy"]["back_s"]) == (True, 900)


def test_copies_without_space_bring_no_redundancy(fusion, tmp_path):
    def design(size):
        thick = {"volumes": [{"size": size, "datastore": "zfs", "thin": False}]}
        return written(tmp_path, size, vm=thick, storage=ZFS)

    done = compare(fusion, design("300GiB"), design("700GiB"))
    roomy, tight = done.document["designs"]
    on_one_host = roomy["capacity"]["storage"]["share"] * 1024
    assert on_one_host == roomy["capacity"]["storage_used_bytes"] / 2**30 == 900
    assert roomy["failures"]["host"]["redundancy"]["back_s"] == 900
    assert tight["failures"]["host"]["redundancy"]["back_s"] is None
    assert topics(tight, "worse") >= {(None, "tolerates-host-failure"), ("host", "staying-down")}
    assert tight["better"] == []


@only_failures("^host ")
def test_fault_tolerance_needs_a_third_host_for_a_new_standby(fusion, tmp_path):
    protected = {"vms": ["db"], "vm": PROTECTED}
    files = [written(tmp_path, f"ft{hosts}", hosts, **protected) for hosts in (2, 3)]
    designs = compare(fusion, *files).document["designs"]
    two, three = (each["failures"]["host"]["redundancy"] for each in designs)
    assert two["never"]
    assert (three["how"], three["back_s"] > 0) == ("new FT standby", True)


def test_a_design_without_room_says_by_how_much_and_is_not_simulated(fusion, tmp_path):
    small = written(tmp_path, "small", 1, vm={"memory": "6GiB"})
    junit = tmp_path / "junit.xml"
    done = compare(
        fusion, written(tmp_path, "san"), small, options=("--json", "--junit", str(junit))
    )
    assert done.code == 3
    design = done.document["designs"][1]
    assert design["capacity"]["shortage"] == {
        "vms": 1,
        "memory_bytes": 6 * 2**30,
        "how_much": "all VMs combined need 112 % of the memory",
    }
    assert (design["better"], design["failures"]["host"]["worst"]) == ([], None)
    [error] = ElementTree.parse(junit).iter("error")
    assert "Not simulated: wiki will not start" in error.get("message")


def redesigned(folder, base, name, hosts=3, memory="16GiB", **keys):
    host = {"name": "h{}", "count": hosts, "cores": 8, "memory": memory, "dom0": "none"}
    tree = {"base": base, "replaces": ["hosts", "storage", "clusters"], "hosts": [host]}
    file = folder / f"{name}.yaml"
    file.write_text(json.dumps(tree | keys), "utf-8")
    return str(file)


def sized(storage, **size):
    return {kind: [entry | {"used": 0} | size] for kind, [entry] in storage.items()}


@pytest.mark.parametrize(
    ("keys", "how_much"),
    [
        ({"storage": sized(CEPH, disks="250GiB")}, "holds only 250 GiB (short by 50 GiB)"),
        ({"storage": sized(CEPH, disks="50GiB")}, "holds only 50 GiB (short by 250 GiB)"),
        ({"storage": sized(ZFS, capacity="90GiB")}, "across all its hosts is short by 30 GiB"),
        ({"storage": CEPH, "memory": "3GiB"}, "of the memory"),
        ({"storage": ZFS, "memory": "3GiB"}, "of the memory"),
    ],
)
def test_a_design_that_a_launch_would_refuse_gets_a_column(fusion, tmp_path, keys, how_much):
    estate = written(tmp_path, "estate", vm={"volumes": [{"size": "100GiB", "thin": False}]})
    small, out = redesigned(tmp_path, estate, "small", **keys), tmp_path / "out"
    done = compare(
        fusion, estate, small, options=("--json", "--within", "1ms", "--report", str(out))
    )
    assert done.code == 3
    design = done.document["designs"][1]
    assert how_much in design["capacity"]["shortage"]["how_much"]
    assert design["better"] == []
    page = (out / "design-2" / "survey.html").read_text("utf-8")
    assert ("Not simulated: " in page, "None of" in page) == (True, False)
    refused = fusion("validate", small)
    assert (refused.code, "small.yaml" in refused.err) == (2, True)


def test_vms_without_ha_count_alike_in_all_designs(fusion, tmp_path):
    estate, file = written(tmp_path, "all", storage=CEPH), tmp_path / "estate.yaml"
    file.write_text(json.dumps({"base": estate, "vms": [{"match": "wiki", "ha": False}]}), "utf-8")
    zfs = redesigned(tmp_path, str(file), "zfs", storage=ZFS)
    local = {"local": [{"name": "disk", "hosts": "h*", "capacity": "9TiB"}]}
    others = [
        redesigned(tmp_path, str(file), f"local{n}", n, "99GiB", storage=local) for n in (1, 3)
    ]
    done = compare(fusion, str(file), zfs, *others, options=("--json", "--within", "1ms"))
    first, replicated, *stranded = done.document["designs"]
    for design in (first, replicated):
        assert design["capacity"]["intolerant_clusters"] == []
        assert not any("can't tolerate" in each for each in design["warnings"])
    for design in stranded:
        assert "2 of its VMs can run on only one host" in design["capacity"]["why_intolerant"]
        assert design["better"] == []
    assert stranded[0]["capacity"]["storage_after_failure"]["share"] is None


def test_lost_writes_are_in_the_headline_and_not_remedied_by_ha(fusion, tmp_path):
    file = tmp_path / written(tmp_path, "zfs", 2, storage=ZFS, services=[])
    tree = json.loads(file.read_text("utf-8"))
    tree["vms"][2]["ha"] = False
    file.write_text(json.dumps(tree), "utf-8")
    done = fusion(
        "chaos", "survey", str(file), "--quick", "--jobs", "1", "--report", str(tmp_path / "out")
    )
    page = (tmp_path / "out" / "survey.html").read_text("utf-8")
    for text in (done.out, page):
        assert "2 of 3 failures leave VMs down; 2 failures lose data" in text
    table, cards = page.split('class="spots"')
    assert table.count("up to 15m of writes are lost") == 2
    numbers = re.findall(r"<h3>(\d+)\.", cards)
    assert len(set(numbers)) == len(numbers) > 1
    [of_ha] = [each for each in cards.split("<h3>") if "enable HA" in each]
    assert ("writes are lost" in of_ha, "gap open" in of_ha) == (False, True)


def test_the_page_and_the_terminal_say_the_same(fusion, tmp_path):
    out = tmp_path / "out"
    fewer = written(tmp_path, "fewer", vms=("db", "wiki"), platform="fusioncompute")
    done = compare(fusion, written(tmp_path, "san"), fewer, options=("--report", str(out)))
    assert done.code == 0
    page = (out / "survey.html").read_text("utf-8")
    for text in (" ".join(done.out.split()), page):
        assert "1 VM is missing or off: web" in text
        assert "Nothing counts as better" in text
        assert "demo*" in text
        assert "(with an assumed lease of 60s)" in text
        assert "assumed rack" in text
        assert "Not counted: prices and licences, single-disk failures, storage traffic" in text
    for number, design in enumerate(json.loads((out / "survey.json").read_bytes())["designs"], 1):
        assert f'href="design-{number}/survey.html"' in page
        assert json.loads((out / f"design-{number}/survey.json").read_bytes()) == design["survey"]
    compare(fusion, fewer, "missing.yaml", options=("--report", str(out)))
    assert not list(out.rglob("survey.*"))


def test_nothing_is_better_after_the_time_limit(fusion, tmp_path):
    files = written(tmp_path, "san"), written(tmp_path, "pair", vm={"boot": "1s"})
    done = compare(fusion, *files, options=("--json", "--within", "1ms"))
    assert done.code == 3
    design = done.document["designs"][1]
    assert (design["better"], design["worse"]) == ([], [])
    assert topics(design, "not_compared") == {(it, "tried") for it in ("host", "array", "rack")}


def test_the_state_of_a_datacenter_is_a_design_too(fusion, tmp_path):
    file, state = written(tmp_path, "ceph", 4, storage=CEPH), tmp_path / "state.json"
    state.write_text(resolved_text(load(file)), "utf-8")
    done = compare(fusion, file, str(state), options=("--json", "--within", "1ms"))
    first, second = done.document["designs"]
    assert first["capacity"] == second["capacity"]


def test_a_bad_design_is_refused_before_any_simulation(fusion, tmp_path, monkeypatch):
    monkeypatch.setattr("cluster.cli.chaos.survey_runs.trials", pytest.fail)
    good = written(tmp_path, "good")
    done = compare(fusion, good, good, written(tmp_path, "bad", platform="xen"), options=())
    assert (done.code, done.out) == (2, "")
    assert "bad.yaml" in done.err


def test_a_full_survey_compares_only_two_designs(fusion):
    done = fusion("chaos", "survey", "demo", "--compare", "demo", "--compare", "demo")
    assert done.code == 2
    assert "specify it once, or add --quick" in " ".join(done.err.split())


def test_nothing_is_better_in_a_design_that_lacks_cpu(fusion, tmp_path):
    busy = {"mhz": 2000, "workload": {"kind": "constant", "percent": 90}}
    slow = [{"name": "h{}", "count": 3, "cores": 1, "mhz": 1500, "memory": "64GiB", "dom0": "none"}]
    file = tmp_path / "slow.yaml"
    today = written(tmp_path, "today", vm=busy)
    file.write_text(json.dumps({"base": today, "replaces": "hosts", "hosts": slow}), "utf-8")
    _, design = compare(fusion, today, str(file)).document["designs"]
    assert design["better"] == []
    assert any("short of CPU by 900 MHz" in each["text"] for each in design["worse"])


@only_failures("^host ")
def test_lost_protection_and_usable_storage_are_shown(fusion, tmp_path):
    apart = [
        {"name": "c", "rules": [{"name": "apart", "kind": "keep-apart", "vms": ["db", "web"]}]}
    ]
    today = written(tmp_path, "today", vm=PROTECTED, clusters=apart)
    first, zfs = compare(fusion, today, written(tmp_path, "zfs", storage=ZFS)).document["designs"]
    assert (None, "protection") in topics(zfs, "worse") & topics(zfs, "not_compared")
    assert (first["capacity"]["storage_bytes"], zfs["capacity"]["storage_bytes"]) == (None, 1 << 40)
    assert (None, "storage") in topics(zfs, "not_compared")


@only_failures("^host ")
def test_vms_of_hosts_are_not_counted_as_affected(fusion, tmp_path):
    file = tmp_path / "controllers.yaml"
    own = {"name": "cvm{}", "count": 3, "belongs_to_host": True, "initial_host": ["h1", "h2", "h3"]}
    more = {"vms": [VM | own], "services": [{"name": "store", "needs": [{"any": "cvm*"}]}]}
    plain = written(tmp_path, "plain")
    file.write_text(json.dumps({"base": plain, **more}), "utf-8")
    first, second = compare(fusion, str(file), plain).document["designs"]
    for key in ("affected", "staying_down"):
        assert first["failures"]["host"]["worst"][key] == second["failures"]["host"]["worst"][key]


def test_a_survey_leaves_other_reports_below_its_folder(fusion, tmp_path):
    other = tmp_path / "out" / "design-4nodes" / "survey.json"
    other.parent.mkdir(parents=True)
    other.write_text("{}", "utf-8")
    fusion("chaos", "survey", "missing.yaml", "--report", str(tmp_path / "out"))
    assert other.exists()
