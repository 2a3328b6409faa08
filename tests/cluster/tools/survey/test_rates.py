"""Rates of failures: those of the file before the defaults, which the manual explains."""

from __future__ import annotations

import re
import textwrap
from pathlib import Path

import pytest

from cluster.cli.manual import pages
from cluster.files.datacenter import load
from cluster.tools.survey.analysis.failures import Failure, failures_of
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.costs.rates import ALIKE, DEFAULTS, THE_FILE, YEAR_S, rates_of
from cluster.tools.survey.costs.sources import sources_of
from fusion.spec import Datacenter

DAY_S = 86_400.0

FILE = """
datacenter: d
hosts:
  - {name: "a{}", count: 3, rack: r1, cores: 8, mhz: 2600, memory: 64GiB}
  - {name: "b{}", count: 2, rack: r2, cores: 8, mhz: 2600, memory: 64GiB}
vms: [{name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 2GiB}]
clients: [{vms: [web-1, web-2]}]
networks: {}
"""


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "d.yaml"


def written(path: Path, rates: str = "", key: str = "failure_rates") -> Datacenter:
    entries = f"{key}:\n{textwrap.indent(textwrap.dedent(rates).strip(), '  ')}\n" if rates else ""
    path.write_text(FILE + entries, encoding="utf-8")
    return services_of(load(str(path)))


def failure(datacenter: Datacenter, text: str) -> Failure:
    every = failures_of(datacenter, datacenter.services)
    return next(each for each in every if str(each) == text)


def test_all_that_a_survey_tries_has_a_rate_but_the_power_cut(path: Path) -> None:
    datacenter = written(path)
    failures = list(failures_of(datacenter, datacenter.services))
    assert len({each.kind for each in failures}) > 8
    without_rate = [str(each) for each in failures if not rates_of(datacenter, each)]
    assert without_rate == ["site d loses power"]


def test_faults_of_simulated_runs_are_no_rates(path: Path) -> None:
    datacenter = written(path, "host_crash: {after: 10m, lasts: 1m}", key="faults")
    assert datacenter.faults is not None
    assert rates_of(datacenter, failure(datacenter, "host a1 dies"))[0] in DEFAULTS["host_crash"]


def test_the_file_replaces_the_kinds_that_it_names(path: Path) -> None:
    datacenter = written(path, "host_crash: {after: 99d, lasts: 1d, rack_share: 0.1}")
    [host] = rates_of(datacenter, failure(datacenter, "host a1 dies"))
    [rack] = rates_of(datacenter, failure(datacenter, "rack r1 loses power"))
    assert host.a_year == pytest.approx(0.9 * YEAR_S / (100 * DAY_S))
    assert rack.a_year == pytest.approx(0.3 * YEAR_S / (100 * DAY_S))
    assert {host.source, rack.source} == {THE_FILE}
    [array] = rates_of(datacenter, failure(datacenter, "VRM dies"))
    assert array in DEFAULTS["vrm_crash"]


@pytest.mark.parametrize(
    ("cut", "storage", "isolated"),
    [
        ("", 0.25, 0.25),
        ("between: host-array, planes: storage", 1.0, 0.0),
        ("between: [host-gateway, host-vrm]", 0.0, 0.5),
    ],
)
def test_partitions_count_where_they_cut_storage_or_clients(
    path: Path, cut: str, storage: float, isolated: float
) -> None:
    datacenter = written(path, f"partition: {{after: 9d, lasts: 1d, {cut}}}")
    for words, share in (("loses storage", storage), ("is isolated", isolated)):
        rates = rates_of(datacenter, failure(datacenter, f"host a1 {words}"))
        a_year = sum(rate.a_year for rate in rates)
        assert a_year == pytest.approx(share * YEAR_S / (10 * DAY_S))


def test_kinds_that_are_not_tried_count_as_one_that_is(path: Path) -> None:
    datacenter = written(path, "reboot: {after: 10d}")
    rates = rates_of(datacenter, failure(datacenter, "host a1 dies"))
    assert sum(rate.a_year for rate in rates) == pytest.approx(36.5 + 0.26, rel=0.01)
    tried = {each.kind for each in failures_of(datacenter, datacenter.services)}
    assert not tried & {kind for kinds in ALIKE.values() for kind in kinds}  # none counts twice


def test_the_manual_has_every_default() -> None:
    rows = [
        re.split(r" *\| *", line.strip("| "))
        for line in pages.read("survey#how-often-parts-fail").splitlines()
        if line.startswith("|")
    ]
    explained = {
        (row[1].removesuffix(" each"), row[3], re.split("[,:]", row[4])[0]) for row in rows
    }
    for rate in (rate for rates in DEFAULTS.values() for rate in rates):
        assert (
            f"{rate.a_year:g}",
            f"{rate.factor:g}",
            re.split("[,:]", rate.source)[0],
        ) in explained


@pytest.mark.parametrize(
    "rates", ["", "host_crash: {after: 99d, lasts: 1d, rack_share: 0.1}\nreboot: {after: 9d}"]
)
def test_each_rate_has_a_name_of_its_own(path: Path, rates: str) -> None:
    datacenter = written(path, rates)
    found = sources_of(datacenter, failures_of(datacenter, datacenter.services))
    names = [each.failure for each in found]
    assert len(names) == len(set(names))
    assert {"host dies", "array dies", "array hangs", "VM hangs", "VM crashes"} <= set(names)
    racks = ["rack r1 loses power", "rack r2 loses power"] if rates else ["rack loses power"]
    assert [name for name in names if "rack" in name] == racks
