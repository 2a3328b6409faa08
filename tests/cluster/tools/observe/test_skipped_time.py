"""The scrapes of a run with skips have the dates of its clock, and reach its end."""

import json
from collections import defaultdict

import pytest

from cluster.files.datacenter import load
from cluster.simulated.runs.changes import AddedFault
from cluster.simulated.runs.provenance import current_origin
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest, opened
from cluster.tools.chaos.file import load as load_experiment
from cluster.tools.chaos.simulated.repetition import write_repetition
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.observe import remote_write
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.recorded_runs import read_recorded_run
from cluster.tools.observe.scrapes import Scraper
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.experiments.lab_experiments import CLIENT, LAB, fault, write_experiment

LENGTH_S, FROM_S, DOWN_S = 4000.0, 1000.0, 600.0


def test_an_outage_is_drawn_at_its_time_and_with_its_length(tmp_path, monkeypatch):
    series = defaultdict(dict)

    def keep(labels, times_ms, values, present, before):
        for name in (b"fusion_service_up", b"fusion_service_lost_seconds_total"):
            for row in (row for row, text in enumerate(labels) if name in text):
                times_s = (times_ms[present[row]] - grid.first_ms) / 1000 + grid.first_s
                series[name].update(zip(times_s, values[row, present[row]], strict=True))
        return ()

    monkeypatch.setattr(remote_write, "requests", keep)
    file = tmp_path / "lab.yaml"
    shop = {"services": [{"name": "shop", "needs": [{"all": "db"}]}]}
    file.write_text(json.dumps(LAB | CLIENT | shop), "utf-8")
    datacenter = load(str(file))
    grid = ScrapeGrid.of(datacenter, LENGTH_S, 2e9)
    scraper = Scraper(grid, lambda _: None)
    request = RunRequest(datacenter, LENGTH_S, is_cut_off=True, skips_quiet=True)
    with opened(request, observers=[scraper]) as running:
        running.change([AddedFault(Fault(FaultKind.ARRAY_CRASH, FROM_S, DOWN_S, ("san-1",)))])
        running.finish()
        assert running.world.loop.skipped_s > LENGTH_S / 2
    scraper.finish()
    assert scraper.failure is None

    up, lost_s = series[b"fusion_service_up"], series[b"fusion_service_lost_seconds_total"]
    error_s = grid.interval_s + 5.0
    instants_s = [grid.instant_s(number) for number in range(5, grid.count - 1)]
    assert set(instants_s) <= up.keys()
    down_s = [at_s for at_s in instants_s if not up[at_s]]
    assert (down_s[0], down_s[-1]) == pytest.approx((FROM_S, FROM_S + DOWN_S), abs=error_s)
    assert [lost_s[at_s] for at_s in instants_s] == pytest.approx(
        [min(max(at_s - FROM_S, 0.0), DOWN_S) for at_s in instants_s], abs=error_s
    )


def scraped(folder):
    """Return the grid of the run in ``folder``, and the scraper that has followed its replay."""
    run = read_recorded_run(folder)
    grid = ScrapeGrid.of(run.request.datacenter, run.request.for_s, 2e9)
    scraper = Scraper(grid, lambda _: None, ends_s=run.request.for_s)
    digest = run.repeat([scraper], lambda: False)
    scraper.finish()
    assert (digest, scraper.failure) == (run.digest, None)
    return grid, scraper


# Skips are multiples of 15 s, so these are all distances from the last one.
@pytest.mark.parametrize("duration_s", [*range(120, 135), 126.2, 127.4, 127.6])
def test_an_experiment_has_all_scrapes_however_soon_it_ends_after_a_skip(tmp_path, duration_s):
    slow = fault("slow_host", 2, percent=90)
    loaded = load_experiment(write_experiment(tmp_path, {}, [slow], duration_s))
    evidence = carry_out(loaded, control=NO_CONTROL)
    assert evidence.run.left_out.skips
    write_repetition(loaded, evidence, tmp_path)
    grid, scraper = scraped(tmp_path)
    assert scraper.scrapes == grid.count


@pytest.mark.parametrize("for_s", [300, 300.2, 300.5, 301, 302.7, 304, 305.5, 309, 313, 317])
def test_a_simulation_has_all_scrapes_however_soon_it_ends_after_a_skip(tmp_path, for_s):
    (tmp_path / "lab.yaml").write_text(json.dumps(LAB), "utf-8")
    request = RunRequest(load(str(tmp_path / "lab.yaml")), for_s, skips_quiet=True)
    outcome = record(request, tmp_path / "run", current_origin())
    assert outcome.quiet.skipped_s
    grid, scraper = scraped(tmp_path / "run")
    assert scraper.scrapes == grid.count
