"""Reports of experiments: what is in the page, the JSON and the JUnit file."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from functools import cache
from html.parser import HTMLParser
from pathlib import Path
from xml.etree import ElementTree

import pytest

from cluster.files.junit import junit_text
from cluster.files.reports.charts.axis import TimeAxis, union_of
from cluster.files.reports.charts.elements import element
from cluster.rpc.v1 import agent_pb2, pairs_pb2
from cluster.tools.chaos import report
from cluster.tools.chaos.observation.fault_tolerance import protection_of
from cluster.tools.chaos.report.answer import answer_of
from cluster.tools.chaos.report.findings import findings
from cluster.tools.chaos.report.gauges import shown_gauges
from cluster.tools.chaos.report.page import page
from fusion.chaos.experiment.evidence import (
    Evidence,
    Measurement,
    ObservedAlert,
    ObservedEvent,
    Remark,
)
from fusion.chaos.experiment.formatting import FigureKey, format_bound, format_count, format_share
from fusion.chaos.experiment.reaction_times import alarmed_after_s, recovered_after_s
from fusion.chaos.experiment.verdict import judge
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from tests.support.experiments import chaos_evidence
from tests.support.experiments.chaos_evidence import GAP, HEALED_S, LASTS_S, LOST, STRUCK_S


class Balanced(HTMLParser):
    """Refuses elements that are not closed, or in a wrong order."""

    def __init__(self) -> None:
        super().__init__()
        self.open: list[str] = []
        self.text: list[str] = []

    def handle_starttag(self, tag: str, attrs: object) -> None:
        if tag != "meta":
            self.open.append(tag)

    def handle_endtag(self, tag: str) -> None:
        assert self.open.pop() == tag

    def handle_data(self, data: str) -> None:
        self.text.append(data)


def read(markup: str) -> str:
    """Return the words of a page that is well-formed."""
    parser = Balanced()
    parser.feed(markup)
    assert parser.open == []
    return " ".join(parser.text)


def told(evidence: Evidence) -> str:
    return read(page(evidence))


def test_a_fault_of_many_is_one_short_row() -> None:
    evidence = next(iter(chaos_evidence.ALL.values()))()
    (fault, *others) = evidence.run.faults
    many = replace(fault, targets=tuple(f"host-{number}" for number in range(1, 31)))
    markup = page(replace(evidence, run=replace(evidence.run, faults=(many, *others))))
    assert "host-1, host-2, host-3 and 27 more" in markup


@cache
def written(name: str) -> str:
    """Return the page of that evidence, at which several tests look."""
    return page(chaos_evidence.ALL[name]())


@pytest.mark.parametrize("name", chaos_evidence.ALL)
class TestEveryReport:
    def test_says_its_verdict_and_why(self, name: str) -> None:
        evidence = chaos_evidence.ALL[name]()
        words = read(written(name))
        assert evidence.experiment.question in words
        assert evidence.verdict.judgement.capitalize() in words
        assert answer_of(evidence).headline in words
        assert all(
            finding.sentence.lower() in words.lower() for finding in evidence.verdict.findings
        )

    def test_can_be_repeated(self, name: str) -> None:
        evidence = chaos_evidence.ALL[name]()
        words = read(written(name))
        assert evidence.command in words
        assert evidence.digest in words
        assert all(version in words for version in evidence.versions.values())

    def test_is_the_same_for_the_same_evidence(self, name: str) -> None:
        assert page(chaos_evidence.ALL[name]()) == written(name)

    def test_names_no_address_and_loads_nothing(self, name: str) -> None:
        markup = written(name)
        assert re.search(r"https?:|//[a-z]|url\(|@import|\ssrc=|<link", markup) is None
        assert "default-src 'none'" in markup

    def test_is_json_that_is_strict(self, name: str) -> None:
        evidence = chaos_evidence.ALL[name]()
        text = json.dumps(report.to_json(evidence), allow_nan=False)
        document = json.loads(text)
        assert document["verdict"] == evidence.verdict.judgement
        assert document["seed"] == evidence.seed
        assert len(document["run"]["looks"]) == len(evidence.run.samples)
        assert len(document["run"]["recoveries"]) == len(evidence.run.recoveries)


class TestThePage:
    def test_has_every_lane_of_a_full_run(self) -> None:
        words = told(chaos_evidence.passed())
        for heading in (
            "Faults",
            "Hosts",
            "VMs that were down",
            "Migrations",
            "Clients",
            "Requests between VMs",
            "Measurements",
        ):
            assert heading in words
        assert "7 others unaffected throughout" in words
        assert "web-01: fencing of cna-03, from 19.7s to 29.7s" in words
        assert "build-02 migrating" not in words
        assert "a host dies: host crash on cna-03 at 20s for 40s" in words
        assert "shop-05 got no response for 26.1s, starting at 19.9s" in words
        assert "web-02 to db-01 (sql) got no response for 8.5s, starting at 21s" in words
        assert "web-03 to db-02 (sql) got" not in words
        assert "build-02 from cna-01 to cna-05: moved after 9.5s, paused for 210ms" in words

    def test_tells_why_each_vm_migrated_and_hosts_were_switched(self) -> None:
        words = told(chaos_evidence.balanced())
        for cause in ("on request", "to evacuate a host", "by DRS"):
            assert cause in words
        assert "cna-02, rule" in words
        assert "Reason: VM web-14 from cna-01 to cna-02: must not run with web-13" in words
        assert "power on host cna-01: the expected load is 81 % (done in 15s)" in words
        assert "82 → 61 %" in words
        assert "CPU distance" in words
        quiet = told(chaos_evidence.passed())
        assert "Power management" not in quiet
        assert "DRS migrations" not in quiet

    def test_shows_when_vms_had_no_standby(self) -> None:
        evidence = chaos_evidence.passed()
        changes = [
            pairs_pb2.PairChange(phase=phase, at_s=at_s)
            for phase, at_s in (
                (agent_pb2.PAIR_PHASE_PROTECTED, 70.0),
                (agent_pb2.PAIR_PHASE_CHANGING, 120.0),
                (agent_pb2.PAIR_PHASE_UNSPECIFIED, 120.5),
                (agent_pb2.PAIR_PHASE_PROTECTED, 123.0),
            )
        ]
        pairs = [
            pairs_pb2.Pair(vm_name="db-01", changes=changes),
            pairs_pb2.Pair(vm_name="db-02", changes=changes[:1]),
        ]
        spans = protection_of(pairs, 100.0, 60.0)
        words = told(replace(evidence, run=replace(evidence.run, protection=spans)))
        assert "db-01 taken over by its standby for 500ms, starting at 20s" in words
        assert "db-01 without a standby for 2.5s, starting at 20.5s" in words
        assert "1 other protected throughout" in words
        assert "Fault tolerance" not in told(evidence)

    def test_has_a_lane_for_each_cause_of_many_migrations(self) -> None:
        evidence = chaos_evidence.balanced()
        many = tuple(each for each in evidence.run.migrations for _ in range(10))
        words = told(replace(evidence, run=replace(evidence.run, migrations=many)))
        for cause in ("request", "evacuation", "balance", "rule"):
            assert f"10 migrations {cause}" in words

    def test_leaves_out_what_nobody_saw(self) -> None:
        words = told(chaos_evidence.without_clients())
        assert "got no response" not in words
        assert "Latency" not in words
        assert "Availability" not in words
        assert "10s fencing of cna-03, 14s booting web-03" in words

    def test_shows_200_restarts_and_says_what_it_left_out(self) -> None:
        words = read(written("crowded"))
        assert "200 VMs" in words
        assert "web-200: booting web-200, from 29.7s to 1m32s" in words
        assert "The other 500 are in report.json." in words
        assert "and 90 others" in words

    def test_escapes_what_others_wrote(self) -> None:
        markup = page(chaos_evidence.violated())
        assert markup.count("<script") == 1
        assert "<script>alert('web-01')</script> & \"web-02\"" in read(markup)

    def test_escapes_the_name_of_everything(self) -> None:
        evidence = chaos_evidence.failed()
        harmful = '"><img src=x onerror=alert(1)>'
        run = replace(
            evidence.run,
            states=tuple(replace(span, entity=harmful) for span in evidence.run.states),
            clients=tuple(replace(client, name=harmful) for client in evidence.run.clients),
            recoveries=tuple(replace(each, vm=harmful) for each in evidence.run.recoveries),
            faults=tuple(replace(fault, targets=(harmful,)) for fault in evidence.run.faults),
        )
        markup = page(replace(evidence, run=run, command=harmful, versions={harmful: harmful}))
        assert "<img" not in markup
        assert harmful in read(markup)

    def test_warns_of_what_could_not_be_undone(self) -> None:
        words = told(chaos_evidence.aborted())
        assert "vms_running_share <= 0.5 held for 3 s" in words
        assert "the link is cut could not be healed: cna-03 is not responding" in words
        assert "the link is cut had no visible effect" in words

    def test_folds_warnings_beyond_the_first(self) -> None:
        evidence = chaos_evidence.passed()
        broken = tuple(f"single instance at {n} s" for n in range(20))
        words = told(replace(evidence, run=replace(evidence.run, violations=broken)))
        assert "and 14 more" in words
        assert all(text in words for text in broken)

    def test_tells_blast_radii_apart(self) -> None:
        parts = re.findall(r'class="chips (\w+)">(.*?)</ul>', page(chaos_evidence.failed()))
        names = {style: re.findall(r"<li>(.*?)</li>", chips) for style, chips in parts}
        assert names == {
            "affected": ["cna-03"],
            "carried": ["web-01", "web-02"],
            "unaffected": ["web-09"],
            "beyond": ["db-01"],
        }

    def test_tells_which_alert_fired_first(self) -> None:
        evidence = chaos_evidence.passed()
        (fault,) = evidence.run.faults
        assert "from the first fault to the platform's first error" in told(evidence)
        assert "Alerts weren't recorded because the run didn't use Prometheus." in told(evidence)
        alerts = (
            ObservedAlert("FusionExperimentRunning", "info", "demo", 0.0, fault.began_s + 1.0),
            ObservedAlert("FusionHeartbeatLate", "warning", "cna-03", fault.began_s + 3.0, None),
            ObservedAlert(
                "FusionHostDown", "critical", "cna-03", fault.began_s + 4.0, fault.began_s + 9
            ),
        )
        watched = replace(evidence, run=replace(evidence.run, alerts=alerts))
        words = told(watched)
        assert "until FusionHostDown fired for cna-03" in words
        assert "Alerts weren't recorded" not in words
        assert report.to_json(watched)["alerted_after_s"] == 9.0

    def test_shows_what_failed_first(self) -> None:
        judgements = re.findall(r'<li class="(\w+)"><strong', page(chaos_evidence.failed()))
        assert judgements == ["fail", "pass", "pass", "pass", "pass"]

    def test_of_a_run_that_never_began(self) -> None:
        evidence = chaos_evidence.inconclusive()
        empty = replace(evidence, run=replace(evidence.run, looks=()))
        assert "There was no steady state before." in told(empty)

    @pytest.mark.parametrize("name", chaos_evidence.ALL)
    def test_every_colour_of_a_lane_is_in_the_key_above_it(self, name: str) -> None:
        groups = written(name).split('class="lanes"')[1:]
        for group in groups:
            heading, _, lanes = group.partition("</h3>")
            lanes = lanes.partition("</section>")[0]
            drawn = set(re.findall(r'class="bar ([\w-]+)"', lanes))
            assert drawn <= set(re.findall(r'class="bar ([\w-]+)"', heading))

    def test_leads_with_the_failed_condition_and_its_account(self) -> None:
        head, _, rest = page(chaos_evidence.failed()).partition("</header>")
        assert "the longest failover took 41.2 s" in head
        assert "longest failover took" not in rest
        bar = re.findall(r'flex-grow: (\d+)" title="(.*?)"', head)
        assert bar == [
            ("1000", "fencing of cna-03 (storage.lease)"),
            ("1400", "booting web-03 (vms.boot)"),
        ]
        tiles = re.search('class="measures".*?</dl>', rest)[0]
        assert '<div class="decided fail"><dt>RTO' in tiles
        assert "Longest gap" not in tiles

    def test_has_no_key_figures_without_an_answer(self) -> None:
        unanswered = replace(chaos_evidence.passed(), verdict=chaos_evidence.inconclusive().verdict)
        assert 'class="measures"' not in page(unanswered)

    def test_has_one_lane_for_a_pool_that_stalled_many_vms(self) -> None:
        evidence = chaos_evidence.passed()
        waits = tuple(Wait(vm, WaitCause.POOL_STALL, "tank", 20.0, 45.0) for vm in ("a", "b"))
        words = told(replace(evidence, run=replace(evidence.run, waits=waits)))
        assert words.count("pool tank stalled, from 20s to 45s") == 1

    @pytest.mark.parametrize(("lost", "judgement"), [(0.0, "pass"), (3.0, "fail")])
    def test_says_what_was_measured_once(self, lost: float, judgement: str) -> None:
        evidence = chaos_evidence.passed()
        experiment = replace(evidence.experiment, hypotheses=(), expectations=(LOST,))
        run = replace(evidence.run, outcomes={"lost_durable_entries": lost})
        control = replace(evidence.control, outcomes={})
        verdict = judge(experiment, control, run)
        found = element("div", findings(replace(evidence, verdict=verdict)))
        assert verdict.judgement == judgement
        assert read(found).count(f"{lost:.0f} entries") == 1


class TestFiles:
    def test_both_are_written(self, tmp_path: Path) -> None:
        evidence = chaos_evidence.passed()
        path = report.write(evidence, tmp_path / "new" / "folder")
        assert path.read_text(encoding="utf-8") == page(evidence)
        document = json.loads(path.with_name("report.json").read_text(encoding="utf-8"))
        assert document == json.loads(json.dumps(report.to_json(evidence)))

    def test_what_never_ended_is_null(self) -> None:
        fault = report.to_json(chaos_evidence.aborted())["run"]["faults"][0]
        assert fault["ended_s"] is None


def junit(evidences: list) -> str:
    return junit_text([report.suite_of(each) for each in evidences])


class TestJUnit:
    def test_counts_what_it_holds(self) -> None:
        evidences = [make() for make in chaos_evidence.ALL.values()]
        suites = ElementTree.fromstring(junit(evidences))
        assert len(suites) == len(evidences)
        for suite in suites:
            cases = suite.findall("testcase")
            assert int(suite.attrib["tests"]) == len(cases)
            assert int(suite.attrib["failures"]) == len(suite.findall("testcase/failure"))
            assert int(suite.attrib["errors"]) == len(suite.findall("testcase/error"))

    def test_only_a_pass_lets_a_build_go_on(self) -> None:
        made = {name: make() for name, make in chaos_evidence.ALL.items()}
        bad = {
            name
            for name, evidence in made.items()
            if (suite := ElementTree.fromstring(junit([evidence]))[0]).attrib["failures"] != "0"
            or suite.attrib["errors"] != "0"
        }
        assert bad == {"failed", "inconclusive", "aborted", "violated"}

    def test_names_the_failure(self) -> None:
        suites = ElementTree.fromstring(junit([chaos_evidence.failed()]))
        failed = {
            case.attrib["name"]: failure.attrib["message"]
            for case in suites.iter("testcase")
            for failure in case.findall("failure")
        }
        assert failed["rto_s <= 30"] == "The longest failover took 41.2 s, 11.2 s too long."
        assert failed["verdict"] == "A failover took 41.2 s, where 30 s are allowed."

    def test_each_case_of_a_pass_has_its_caveats(self) -> None:
        caveat = Remark("assumed", "a boot of 10 s")
        suites = ElementTree.fromstring(
            junit([replace(chaos_evidence.passed(), caveats=(caveat,))])
        )
        outputs = [case.findtext("system-out", "") for case in suites.iter("testcase")]
        assert {str(caveat) in output for output in outputs} == {True}

    def test_what_xml_cannot_say_is_replaced(self) -> None:
        evidence = chaos_evidence.failed()
        verdict = replace(evidence.verdict, why="bell \x07 and <tag>")
        suites = ElementTree.fromstring(junit([replace(evidence, verdict=verdict)]))
        failure = suites.find("testsuite/testcase/failure")
        assert failure is not None
        assert failure.attrib["message"] == "bell \ufffd and <tag>"


class TestMoments:
    def test_the_alarm_is_the_first_error_after_the_first_fault(self) -> None:
        run = chaos_evidence.passed().run
        assert alarmed_after_s(run) == pytest.approx(24.2 - STRUCK_S)
        earlier = replace(
            run, events=(ObservedEvent(3.0, "error", "task.failed", "early"), *run.events)
        )
        assert alarmed_after_s(earlier) == pytest.approx(24.2 - STRUCK_S)
        assert alarmed_after_s(replace(run, faults=())) is None

    def test_of_those_asked_for_by_kind_a_warning_is_an_alarm(self) -> None:
        run = chaos_evidence.passed().run
        told_s = STRUCK_S + 5.0, STRUCK_S + 6.0
        waits, gave_up = "vm.failover.waits", "vm.failover.gave-up"
        events = (
            ObservedEvent(told_s[0], "info", waits, ""),
            ObservedEvent(told_s[1], "warning", gave_up, ""),
        )
        run = replace(run, events=events)
        assert alarmed_after_s(run, "vm.failover.*") == pytest.approx(6.0)
        assert alarmed_after_s(run, waits) is alarmed_after_s(run) is None

    def test_all_run_again_when_no_look_after_finds_fewer(self) -> None:
        run = chaos_evidence.passed().run
        assert recovered_after_s(run) == 43.0 - STRUCK_S
        again = (*run.samples, Measurement(LASTS_S + 1, {"vms_running_share": 0.9}))
        assert recovered_after_s(replace(run, looks=again)) is None
        steady = tuple(look for look in run.samples if look.values["vms_running_share"] == 1.0)
        assert recovered_after_s(replace(run, looks=steady)) is None


class TestTheAxis:
    @pytest.mark.parametrize("end_s", [0.5, 7.0, 24.0, 120.0, 3600.0, 86400.0, 10_000_000.0])
    def test_has_a_few_ticks_within(self, end_s: float) -> None:
        ticks = [at_s for at_s, _ in TimeAxis(end_s).ticks()]
        assert ticks[0] == 0.0
        assert 3 <= len(ticks) <= 7
        assert ticks[-1] <= end_s * (1 + 1e-9)

    def test_places_what_lies_outside_at_the_edge(self) -> None:
        axis = TimeAxis(LASTS_S)
        assert [axis.place(at_s) for at_s in (-5.0, HEALED_S, float("inf"))] == [0.0, 0.5, 1.0]

    def test_overlapping_faults_are_one_band(self) -> None:
        assert union_of([(5.0, 9.0), (0.0, 3.0), (2.0, 4.0)]) == [(0.0, 4.0), (5.0, 9.0)]


class TestWords:
    def test_a_share_that_is_not_all_never_looks_like_it(self) -> None:
        assert [format_share(value) for value in (1.0, 0.9999999, 0.97613, 0.5, 1e-9, 0.0)] == [
            "100 %",
            "> 99.999 %",
            "97.613 %",
            "50 %",
            "< 0.0001 %",
            "0 %",
        ]

    def test_figures_have_names_and_units(self) -> None:
        assert FigureKey.parsed("longest_gap_s@web-*").title == "Longest gap of web-*"
        assert FigureKey("vms_running_share").title == "VMs running (share)"
        assert FigureKey("rto_s").shown(22.4) == "22.4s"
        assert FigureKey("errors").shown(1.0) == "1 request"
        assert FigureKey("lost_entries").shown(1.0) == "1 entry"
        assert FigureKey("availability").shown(None) == "–"
        assert FigureKey("hosts_normal").between(7.0, 8.0) == "7 to 8 hosts"
        assert FigureKey("rto_s").between(2.0, 2.0) == "2s"
        assert FigureKey("latency_p95_s").shown(0.0023) == "2.3ms"
        assert format_bound(GAP) == "≤ 30s"
        assert format_bound(LOST) == "= 0"

    def test_things_are_counted(self) -> None:
        assert [format_count(1, "entity"), format_count(2, "entity"), format_count(1200, "VM")] == [
            "1 entity",
            "2 entities",
            "1,200 VMs",
        ]

    def test_attributes_and_text_are_escaped(self) -> None:
        assert element("p", "<&>", title='"') == '<p title="&quot;">&lt;&amp;&gt;</p>'


def test_gauges_that_are_asked_for_come_first_and_those_that_stand_still_not_at_all() -> None:
    shown = [str(key) for key in shown_gauges(chaos_evidence.passed())]
    assert shown == ["vms_running_share", "answered_share", "hosts_normal", "latency_p95_s"]
