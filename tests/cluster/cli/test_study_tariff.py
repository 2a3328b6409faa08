"""Costs and CO2 of studies with tables of prices and carbon intensities."""

from __future__ import annotations

import csv
from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion

#: An idle host draws 100 W, a full one 200 W. The work is in the second half of the day.
ESTATE = """
starts_at: 2026-03-02 00:00
hosts:
  - name: h
    cores: 1
    mhz: 1000
    memory: 8GiB
    dom0: none
    power: [100, 110, 120, 130, 140, 150, 160, 170, 180, 190, 200]
vms:
  - name: v
    vcpus: 1
    mhz: 1000
    memory: 1GiB
    workload: {kind: step, levels: [{at: 0s, percent: 0}, {at: 12h, percent: 100}]}
"""
TARIFF = "time;price [EUR/MWh];carbon [g/kWh]\n00:00;100,0;500\n12:00;50,0;100\n"
PRICE, CO2_KG = 1.2 * 0.1 + 2.4 * 0.05, 1.2 * 0.5 + 2.4 * 0.1


@pytest.fixture
def files(tmp_path: Path) -> tuple[str, str]:
    (tmp_path / "one.yaml").write_text(ESTATE)
    (tmp_path / "tariff.csv").write_text(TARIFF)
    return str(tmp_path / "one.yaml"), f"--tariff={tmp_path / 'tariff.csv'}"


def test_costs_are_beside_the_energy_in_all_forms(files, tmp_path, fusion: Fusion):
    found = fusion("study", *files, "--pue", "2", "--json", "--report", str(tmp_path / "out"))
    (policy,) = found.document["policies"]
    assert policy["energy_price"] == pytest.approx(2 * PRICE)
    assert policy["co2_kg"] == pytest.approx(2 * CO2_KG)
    assert found.document["currency"] == "EUR"
    page = (tmp_path / "out" / "report.html").read_text(encoding="utf-8")
    assert "Energy cost in EUR" in page
    assert "Price per kWh: 0.05 to 0.1" in page
    with (tmp_path / "out" / "policies.csv").open() as table:
        (row,) = csv.DictReader(table)
    assert float(row["co2_kg"]) == pytest.approx(2 * CO2_KG)


def test_the_text_has_them(files, fusion: Fusion):
    lines = fusion("study", *files, "--policy", "static").out.splitlines()
    assert [line.split() for line in lines[1:4]] == [
        ["Energy", "3.60", "kWh"],
        ["Energy", "cost", "0.24", "EUR"],
        ["CO2", "emissions", "0.8", "kg"],
    ]
    table = fusion("study", *files, "--policy", "static", "--policy", "thr-mmt").out
    assert table.splitlines()[2] == "one: 1 host, 1 VM, 1d, prices in EUR"


def test_a_file_can_have_constant_ones(tmp_path, fusion: Fusion):
    file = tmp_path / "constant.yaml"
    file.write_text(f"{ESTATE}study: {{carbon: 250, prices: {{currency: EUR, kwh: 0.5}}}}\n")
    (policy,) = fusion("study", str(file), "--json").document["policies"]
    assert (policy["energy_price"], policy["co2_kg"]) == pytest.approx((1.8, 0.9))
    assert "bill" not in policy


def test_a_tariff_for_unknown_energy_has_a_note(files, fusion: Fusion):
    ended = fusion("study", "desktops", "--for", "1h", files[1])
    assert "10 of 10 hosts don't have a power curve" in " ".join(ended.out.split())


def test_an_unusable_table_is_refused(files, tmp_path, fusion: Fusion):
    ended = fusion("study", files[0], "--tariff", str(tmp_path / "missing.csv"))
    assert (ended.code, "--tariff" in ended.err) == (2, True)
    ended = fusion("study", *files, "--question", "headroom")
    assert (ended.code, "--tariff" in ended.err) == (2, True)
