"""``study --into``: an estate on the hosts of another file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter.loader import load
from tests.cluster.files.importers.workbooks import write_workbook
from tests.support.commands.cli_output import Fusion

ESTATE = """
datacenter: old
clusters:
  - name: a
    rules:
      - {name: pair, kind: keep-together, vms: [a-1, a-9]}
      - {name: licence, kind: vms-to-hosts, vms: [a-2], hosts: [old-1]}
  - {name: b}
hosts:
  - {name: "old-{}", cluster: a, count: 2, cores: 16, mhz: 2000, memory: 64GiB}
  - {name: old-b, cluster: b, cores: 16, mhz: 2000, memory: 64GiB}
flavours:
  usual: {vcpus: 2, mhz: 2000, memory: 8GiB}
vms:
  - {name: "a-{}", cluster: a, count: 10, flavour: usual, initial_host: [old-1, old-2]}
  - {name: "b-{}", cluster: b, count: 4, flavour: usual, initial_host: old-b}
  - {name: stopped, cluster: b, flavour: usual, start: false}
"""


def platform(hosts: int, more: str = "") -> str:
    return f"""
datacenter: new
hosts:
  - {{name: "new-{{}}", count: {hosts}, cores: 32, mhz: 2000, memory: 64GiB, dom0: none}}
{more}
"""


@pytest.fixture
def ask(tmp_path: Path, fusion: Fusion, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("COLUMNS", "200")
    old, new = tmp_path / "old.yaml", tmp_path / "new.yaml"
    old.write_text(ESTATE)

    def asked(there: str, *options: str):
        new.write_text(there)
        return fusion("study", str(old), "--into", str(new), *options)

    return asked


def test_all_vms_fit_and_any_host_may_fail(ask) -> None:
    told = ask(platform(3)).out.splitlines()
    assert told[0] == (
        "all 15 VMs fit on the 3 hosts in new, even if any one host dies; limited by memory"
    )
    assert " ".join(told[3].split()) == "default a, b 3 14 3 % 58 % 88 %"
    assert "1 VM is powered off and needs only disk space" in told


def test_no_host_may_fail(ask) -> None:
    told = ask(platform(2)).out.splitlines()
    assert (
        told[0] == "all 15 VMs fit on the 2 hosts in new, but default can't tolerate a host failure"
    )
    assert told[1].endswith("with 1 more host like new-1, it could tolerate a host failure")
    assert ask(platform(2), "--tolerated-hosts=0").out.splitlines()[0] == (
        "all 15 VMs fit on the 2 hosts in new; limited by memory"
    )


def test_vms_that_do_not_fit_are_named_with_the_reason(ask) -> None:
    told = ask(platform(1)).out.splitlines()
    assert told[0] == "6 of 15 VMs do not fit on the only host in new"
    remedy = "with 1 more host like new-1, all VMs fit (2 to tolerate a host failure)"
    assert told[1] == f"  default: limited by memory; {remedy}"
    assert "1 lacks memory (at most 0 B free, 8 GiB needed)" in told[2]


def test_vms_that_are_larger_than_any_host(ask) -> None:
    hosts = 'hosts: [{name: "n-{}", count: 20, cores: 1, mhz: 9000, memory: 64GiB, dom0: none}]'
    found = ask(hosts, "--limit=memory=50%", "--json").document["clusters"][0]
    assert (found["left_out"], found["too_large"], found["more_hosts"]) == (14, 14, 0)
    more = 'hosts: [{name: "n-{}", count: 5, cores: 4, mhz: 2000, memory: 14GiB, dom0: none}]'
    told = ask(more).out.splitlines()
    assert told[0] == "9 of 15 VMs do not fit on the 5 hosts in new"
    remedy = "with 7 more hosts like n-1, the others fit"
    assert told[1].startswith(
        f"  default: 2 VMs are larger than any host; limited by memory; {remedy}"
    )


def test_limits_hold_there(ask) -> None:
    told = ask(platform(3), "--limit=memory=50%").out.splitlines()
    assert told[0] == "2 of 15 VMs do not fit on the 3 hosts in new"
    assert "the 3 hosts with room would exceed the limit on memory" in told[2]


def test_vms_there_stay_and_may_have_the_same_names(ask) -> None:
    more = "vms: [{name: a-1, vcpus: 2, mhz: 2000, memory: 32GiB}]"
    found = ask(platform(3, more), "--json").document
    assert found["fits"]
    assert found["clusters"][0]["vms"] == 15
    assert [each["name"] for each in found["vms"] if each["vm"] == "a-1"] == ["a-1-2"]
    assert found["remarks"]["renamed"] == 1


def test_missing_networks_and_datastores_are_no_obstacle_but_space_is(tmp_path, fusion) -> None:
    old, new = tmp_path / "old.yaml", tmp_path / "new.yaml"
    disk = "nics: [{network: lan}], volumes: [{size: 600GiB, datastore: d, thin: false}]"
    old.write_text(f"""
hosts: [{{name: h, cores: 8, mhz: 2000, memory: 64GiB}}]
storage: {{arrays: [{{name: s, datastores: [{{name: d, capacity: 9TiB}}]}}]}}
vms:
  - {{name: "v-{{}}", count: 3, vcpus: 1, mhz: 2000, memory: 1GiB, {disk}}}
""")
    new.write_text("""
hosts: [{name: "n-{}", count: 2, cores: 8, mhz: 2000, memory: 64GiB, networks: [wan]}]
storage: {arrays: [{name: t, datastores: [{name: e, capacity: 1TiB}, {name: f, capacity: 700GiB}]}]}
""")
    told = fusion("study", str(old), "--into", str(new)).out
    assert "1 of 3 VMs does not fit" in told
    assert "v-3 cannot run there: no datastore has room for its thick volume" in told
    assert "none of the new hosts has lan; create the missing networks before the move" in told


def test_admission_control_there_leaves_the_last_waves_out(ask) -> None:
    there = platform(3, "clusters: [{name: c, admission: {policy: percentage, memory: 50}}]")
    found = ask(there, "--waves=3", "--json").document
    assert [each["vms"] for each in found["waves"]] != []
    assert found["clusters"][0]["left_out"] == 2
    assert "cluster c" in found["left_out"][0]["why"]
    assert "c: admission control reserves the remaining capacity" in ask(there).out


# --- waves


def test_waves_are_even_and_empty_present_hosts(ask) -> None:
    found = ask(platform(3), "--waves=3", "--json").document["waves"]
    assert [len(each["vms"]) for each in found] == [5, 5, 5]
    assert [each["free_hosts"] for each in found] == [1, 2, 3]
    assert set(found[0]["vms"]) == {"b-1", "b-2", "b-3", "b-4", "stopped"}
    # A rule keeps a-1 and a-9 together.
    assert any({"a-1", "a-9"} <= set(each["vms"]) for each in found)
    assert [each["clusters"][0]["vms"] for each in found] == [4, 9, 14]


def test_the_first_waves_may_fit_where_the_last_do_not(ask) -> None:
    told = ask(platform(2), "--waves=3").out.splitlines()
    assert told[2] == "  all VMs fit up to wave 1, even if any one host dies"
    told = ask(platform(1), "--waves=3", "--tolerated-hosts=0").out.splitlines()
    assert told[2] == "  all VMs fit up to wave 1"
    found = ask(platform(1), "--waves=3", "--json").document
    late = {vm for wave in found["waves"][1:] for vm in wave["vms"]}
    assert {vm for reason in found["left_out"] for vm in reason["vms"]} <= late


@pytest.mark.parametrize("separator", [",", ";", "\t"])
def test_waves_from_a_table(separator: str, ask, tmp_path: Path) -> None:
    table = tmp_path / "waves.csv"
    rows = [("Virtual Machine", "Wave"), ("A-1.example.org", "Wave 10"), ("a-9", "Wave 2")]
    rows += [("a-3", "Wave 10"), ("gone", "Wave 1"), ("b-1", "")]
    table.write_text("\n".join(separator.join(row) for row in rows))
    told = ask(platform(3), f"--waves={table}", "--json")
    found = {each["wave"]: each["vms"] for each in told.document["waves"]}
    assert list(found) == ["Wave 2", "Wave 10", "without a wave"]
    assert found["Wave 2"] == ["a-1", "a-9"]
    assert found["Wave 10"] == ["a-3"]
    assert "waves.csv lists 1 VM not found in the estate: gone" in told.err
    assert "a-1 moves earlier than the table says" in told.err


def test_waves_from_a_workbook_are_in_the_order_of_their_numbers(ask, tmp_path: Path) -> None:
    waves = ["Later", "Wave 10", "wave  2", "Pilot", "-", "WAVE 2"]
    rows = [[f"a-{number}", wave] for number, wave in enumerate(waves, start=1)]
    plan = [["Our plan"], ["VM Name", "Wave #"], *rows]
    table = write_workbook(tmp_path / "plan.xlsx", {"Plan": plan})
    found = ask(platform(3), f"--waves={table}", "--json").document["waves"]
    names = [each["wave"] for each in found]
    assert names == ["Pilot", "wave 2", "Wave 10", "Later", "without a wave"]


def test_a_table_without_waves_is_refused(ask, tmp_path: Path) -> None:
    table = tmp_path / "waves.csv"
    table.write_text("VM,Owner\na-1,me\n")
    told = ask(platform(3), f"--waves={table}")
    sentence = "waves.csv: expected the columns VM and wave; put those names in the first row"
    assert (told.code, told.err.strip()) == (2, f"error: {sentence}")


# --- clusters

TWO = """
datacenter: new
clusters: [{name: gold}, {name: B}]
hosts:
  - {name: "g-{}", cluster: gold, count: 3, cores: 32, mhz: 2000, memory: 64GiB}
  - {name: "s-{}", cluster: B, count: 2, cores: 32, mhz: 2000, memory: 64GiB}
"""


@pytest.mark.parametrize(
    ("written", "from_clusters"),
    [
        (["--map=a=gold"], {"gold": ["a"], "B": ["b"]}),
        (["--map=A=Gold,b=gold"], {"gold": ["a", "b"]}),
        (["--map=*=gold", "--map=a="], {"gold": ["b"]}),
    ],
)
def test_clusters_move_to_others(written: list[str], from_clusters: dict, ask) -> None:
    found = ask(TWO, *written, "--json").document["clusters"]
    assert {each["cluster"]: each["from"] for each in found} == from_clusters


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        ([], "--map: it isn't clear where a should go; the new platform has gold, B, so add "
         "something like --map a=gold"),
        (["--map=a=golt"], "--map: the new platform doesn't have a cluster 'golt'; did you "
         "mean gold?"),
        (["--map=c=gold"], "--map: the estate doesn't have a cluster 'c'; available: a, b"),
        (["--map=a"], "--map: 'a' is not a pair; for example, old=new"),
        (["--map=a=gold", "--map=a=B"], "--map: a has two destinations; remove one"),
        (["--map=a=gold", "--waves=0"], "--waves: 0 is out of range; it must be between 1 and 100"),
        (
            ["--question=headroom"],
            "--question: can't be used with --into, which answers a separate question",
        ),
    ],
)  # fmt: skip
def test_mistakes_are_one_sentence(options: list[str], sentence: str, ask) -> None:
    told = ask(TWO, *options)
    assert (told.code, told.err.strip()) == (2, f"error: {sentence}")


def test_growth_after_the_move(ask) -> None:
    found = ask(platform(3), "--grow=3%/month", "--json").document["full_when"][0]
    assert (found["cluster"], found["limit"]) == ("default", "memory")
    assert found["months"] > found["if_any_host_may_fail"]["months"] > 0


def test_the_report_has_the_new_host_of_each_vm(ask, tmp_path: Path) -> None:
    folder = tmp_path / "report"
    assert ask(platform(1), "--waves=2", "--limit=memory=90%", f"--report={folder}").code == 0
    page = (folder / "report.html").read_text(encoding="utf-8")
    assert "<h1>7 of 15 VMs do not fit on the only host in new</h1>" in page
    assert "at most 90 % of memory" in page
    rows = (folder / "moved-vms.csv").read_text(encoding="utf-8").splitlines()
    assert rows[0] == "vm,from,wave,cluster,host,new_name,memory_bytes,why_not"
    assert "b-1,b,1,default,new-1,,8589934592," in rows
    assert sum("limit on memory" in row for row in rows) == 7
    assert len((folder / "waves.csv").read_text(encoding="utf-8").splitlines()) == 3
    after = load(str(folder / "after.yaml"))
    assert (after.name, len(after.vms), after.vms[0].initial_host) == ("new", 8, "new-1")


def test_a_second_estate_moves_to_the_result_of_the_first(ask, fusion, tmp_path: Path) -> None:
    ask(platform(6), f"--report={tmp_path}")
    second = tmp_path / "second.yaml"
    second.write_text(ESTATE.replace("a-", "x-").replace("b-", "y-").replace("stopped", "z"))
    found = fusion("study", str(second), "--into", str(tmp_path / "after.yaml"), "--json").document
    assert found["fits"]
    assert found["clusters"][0]["vms"] == 28


def test_further_losses_that_leave_room(ask) -> None:
    kind = "count: 2, cores: 32, mhz: 2000, memory: 64GiB"
    racks = "\n".join(f'  - {{name: "r{n}-{{}}", rack: r{n}, {kind}}}' for n in range(3))
    found = ask(f"datacenter: new\nhosts:\n{racks}")
    assert "the VMs still fit after losing any 4 hosts at the same time or any rack" in found.out
    assert "still fit after" not in ask(platform(3)).out


def test_a_target_without_storage_is_assumed_to_be_unlimited(tmp_path, fusion):
    (new := tmp_path / "new.yaml").write_text(
        'datacenter: new\nhosts: [{name: "n{}", count: 4, cores: 16, memory: 256GiB}]\n'
    )
    printed = fusion("study", "demo", "--into", str(new)).out
    assert "an unlimited array is assumed" in printed
    assert "PiB" not in printed
