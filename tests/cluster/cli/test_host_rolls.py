"""Rolling maintenance from the command line, in a simulated datacenter."""

import pytest

from cluster import Datacenter
from cluster.cli.terminal import submission
from tests.support.migration.rolled_datacenter import FILE
from tests.support.placement import large_export

ROLL = ("host", "maintenance", "roll")
LIST = ("host", "maintenance", "list")


@pytest.fixture
def dc(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "80")
    with Datacenter.simulate(FILE) as dc:
        dc.run(3)
        dc.serve_commands()
        dc.time.pause()
        yield dc


@pytest.fixture
def meanwhile(dc, monkeypatch):
    """Return a list for what happens once a command waits. Then time passes until its task ends."""
    steps, watch = [], submission.watch

    async def watched(client, tasks):
        task = dc.tasks[tasks[0].id]
        for step in steps:
            step(task)
        dc.wait_until(lambda: task.ended)
        return await watch(client, tasks)

    monkeypatch.setattr(submission, "watch", watched)
    return steps


def rows(text):
    return {line.split()[0]: line.split()[1:] for line in text.splitlines() if line}


def test_a_roll_is_one_task_with_all_its_options(dc, meanwhile, fusion):
    document = fusion(*ROLL, "h3,h2", "h*", "--work", "4s", "--return", "--json").document
    [task], [roll] = document["tasks"], document["rolls"]
    assert (task["entity"], task["status"]) == ("h3 h2 h*", "succeeded")
    assert [turn["host"] for turn in roll["hosts"]] == ["h3", "h2", "h1"]
    assert (roll["work_s"], roll["migrations"]) == (pytest.approx(12), 4)
    assert fusion(*LIST, "--json").document["rolls"] == [roll] == [dc.hosts.rolls()[0].to_dict()]


def test_the_report_has_the_risks_on_a_narrow_terminal(meanwhile, fusion):
    answer = fusion(*ROLL, "h1", "h2", "--work", "2s", "--return")
    table = rows(answer.out)
    assert answer.code == 0
    assert table["HOST"][-5:] == ["MIGRATIONS", "PAUSE", "THROTTLE", "NO", "RESERVE"]
    assert int(table["total"][-3]) == int(table["h1"][-3]) > int(table["h2"][-3]) == 0
    assert "note: hosts boot in 0 s" in answer.out
    assert "THROTTLE" in fusion("migration", "list", "--vm", "hog").out
    assert "THROTTLE" not in fusion("migration", "list", "--vm", "web").out


@pytest.mark.parametrize("status", ["failed", "cancelled"])
def test_a_roll_that_ends_early_has_its_report(dc, meanwhile, fusion, status):
    meanwhile.append(lambda task: dc.hosts["h3"].crash() if status == "failed" else task.cancel())
    answer = fusion(*ROLL, "h2", "h1", "--work", "1m")
    table = rows(answer.out)
    assert (answer.code, table["remaining:"], table["h1"][0]) == (1, ["h2", "h1"], "pending")
    assert f"{status}: 0 of 2 hosts" in answer.out
    assert "reason:" in rows(fusion(*LIST).out)


def test_a_dry_run_names_the_vms_that_block_it(dc, fusion):
    assert fusion(*ROLL, "h*", "--dry-run").code == 0
    dc.drs.rules.add("licence", vms="web", must_run_on="h2")
    answer = fusion(*ROLL, "h*", "--dry-run")
    assert (answer.code, answer.out.count("VM web")) == (2, 1)
    assert "can take VM web" in " ".join(rows(answer.out)["obstacle:"])
    assert fusion(*ROLL, "h1", "--dry-run", "--json").document["plans"][0]["passed"]
    for words in (["h*"], ["x*"], ["h1", "--work", "soon"]):
        assert fusion(*ROLL, *words).code == 2
    assert fusion(*LIST).out == "No rolling maintenance has been run.\n"


def test_the_status_has_a_roll_only_while_it_is_under_way(dc, fusion):
    task = fusion(*ROLL, "h3", "--work", "1m", "--no-wait").out.split()[-1]
    dc.run(5)
    assert f"rolling maintenance {task}: 0 of 1 host" in fusion("status").out
    assert [roll.task for roll in dc.status().rolls] == [task]
    dc.tasks[task].cancel()
    assert fusion("status", "--json").document["rolls"] == []


def test_a_warning_is_printed_and_is_no_failure(dc, meanwhile, fusion):
    dc.hosts["h1"].enter_maintenance()
    meanwhile.append(lambda _: dc.hosts["h1"].crash())
    answer = fusion("host", "maintenance", "exit", "h1", "--return")
    [task] = [each for each in dc.tasks if each.kind == "host.exit-maintenance"]
    assert answer.code == 0
    assert f"warning: {task.reason}" in " ".join(answer.err.split())
    assert "Warning" in rows(fusion("task", "show", task.id).out)


@pytest.mark.parametrize("word", ["patch", "rolling", "update", "upgrade"])
def test_other_words_lead_to_it(fusion, word):
    assert "fusion host maintenance roll" in " ".join(fusion("host", word).err.split())


def test_the_refused_plan_of_a_large_estate_fits_on_a_screen(tmp_path, monkeypatch, fusion):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "80")
    file = str(tmp_path / "estate.yaml")
    fusion("import", str(large_export.large_export(tmp_path / "export")), file)
    with Datacenter.simulate(file) as dc:
        dc.serve_commands()
        dc.time.pause()
        answer = fusion(*ROLL, "*", "--dry-run")
        assert fusion(*ROLL, "--cluster", "dmz", "--dry-run").code == 0
    lines = (answer.out + answer.err).splitlines()
    assert len(lines) < 50
    assert max(map(len, lines)) <= 80
    patched = (*large_export.HEALTHY, *large_export.WITHOUT_HA)
    for shape in large_export.SHAPES:
        assert f"{shape.name}: {'can be' if shape.name in patched else 'blocked'}" in answer.out
    assert answer.out.count(" needs another ") == 2 * len(large_export.OVERFILLED)
    assert answer.out.count("no other host") == len(large_export.WITH_ONE_HOST)
    assert answer.out.count("memory_overcommit") == 1
