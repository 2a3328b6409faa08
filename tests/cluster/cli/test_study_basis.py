"""Period and assumptions, which every answer of ``study`` names."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion

#: Five hosts, which 20 VMs fill to 10 %, and on the fourth of seven days to 90 %.
ESTATE = """
datacenter: week
starts_at: 2024-06-02 00:00
hosts:
  - {name: "h-{}", count: 5, cores: 16, mhz: 1000, memory: 64GiB, dom0: none, power: icelake}
vms:
  - name: "vm-{}"
    count: 20
    vcpus: 4
    mhz: 1000
    memory: 2GiB
    workload: {kind: trace, file: week.txt, interval: 24h, assumed_peak: together}
  - {name: guessed, vcpus: 1, mhz: 100, memory: 1GiB}
"""
HOST = "{cores: 32, mhz: 1000, memory: 64GiB, power: turin}"


@pytest.fixture
def estate(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(tmp_path)
    Path("week.txt").write_text("10\n10\n10\n90\n10\n10\n10\n")
    Path("week.yaml").write_text(ESTATE)
    Path("new.yaml").write_text(ESTATE.partition("vms:")[0])
    return "week.yaml"


def test_answers_count_the_whole_week(estate: str, fusion: Fusion) -> None:
    asked = "--question=fewest-hosts", "--question=oversized", "--lose=host:any"
    found = fusion("study", estate, *asked, "--json").document
    assert (found["period"]["for_s"], found["period"]["left_out_s"]) == (7 * 86400, 0)
    (fewest,) = found["fewest_hosts"]
    assert (fewest["enough"], fewest["if_any_host_may_fail"]) == (5, None)
    assert found["oversized"]["vms"] == []
    assert min(loss["cpu_load"] for loss in found["losses"]) > 1.12
    overview = fusion("study", estate, "--json").document["overview"]
    assert overview["clusters"][0]["cpu_load"] == pytest.approx(0.9, abs=0.001)


@pytest.mark.parametrize(
    ("options", "has_energy"),
    [
        ((), True),
        (("--question=headroom",), False),
        (("--lose=host:h-1",), False),
        (("--into=new.yaml",), False),
        (("--buy", HOST), True),
        (("--policy=static", "--policy=vrm", "--repeats=0"), True),
    ],
)
def test_text_json_and_page_name_the_period_and_the_assumptions(
    estate: str, fusion: Fusion, options: tuple[str, ...], has_energy: bool
) -> None:
    command = "study", estate, "--for=24h", "--jobs=1", *options
    text = " ".join(fusion(*command, "--report=out").out.split())
    document = fusion(*command, "--json").document
    in_json = " ".join([document["period"]["text"], *document["assumptions"]])
    for told in (text, in_json, Path("out/report.html").read_text()):
        assert told.count("from 2024-06-02 00:00; this leaves out 6d of the 7d of load data") == 1
        assert "1 of 21 VMs have an assumed load, not one measured over time" in told
        assert (
            "20 of 21 VMs have only a mean and a peak load, without timestamps: all peaks are "
            "assumed" in told
        )
        assert ("5 of 5 hosts use an estimated power curve" in told) == has_energy


def test_the_result_of_a_move_keeps_the_assumptions(estate: str, fusion: Fusion) -> None:
    before = fusion("study", estate, "--into=new.yaml", "--report=out", "--json").document
    after = fusion("study", "out/after.yaml", "--into=new.yaml", "--json").document
    assert after["assumptions"] == before["assumptions"] != []


def test_a_busy_day_at_the_end_of_a_quarter_counts(estate: str, fusion: Fusion) -> None:
    Path("week.txt").write_text("10\n" * 89 + "90\n")
    Path("new.yaml").write_text("hosts: [{name: new, cores: 32, mhz: 1000, memory: 1TiB}]")
    found = fusion("study", estate, "--into=new.yaml", "--json").document
    assert not found["fits"]
    assert found["period"]["text"].endswith("the full length of the load data")


def test_more_than_two_months_are_not_judged_without_a_word(estate: str, fusion: Fusion) -> None:
    text = fusion("study", estate, "--for=70d", "--lose=host:h-1", "--json").document["period"][
        "text"
    ]
    assert text.endswith("7d of load data repeating; capacity is based on the first 62d only")


def test_a_comparison_begins_with_its_answer_and_has_a_line_for_each_policy(
    estate: str, fusion: Fusion
) -> None:
    command = "study", estate, "--for=1h", "--policy=static", "--policy=thr-mmt", "--jobs=1"
    document = fusion(*command, "--json").document
    static, packed = (each["energy_kwh"] for each in document["policies"])
    answer = f"thr-mmt uses {100 * (1 - packed / static):.0f} % less energy than static"
    assert document["answer"].startswith(answer)
    assert fusion(*command, "--report=out").out.startswith(answer)
    body = Path("out/report.html").read_text().partition("<body")[2]
    assert body.count('class="verdict') == 1
    assert body.index(answer) < body.index("Results") < body.index("% full</strong>")
    chart = body.partition("<h3>Hosts on")[2].partition("<h3>")[0]
    assert (chart.count('role="img"'), chart.count('class="curve variant')) == (1, 2)
