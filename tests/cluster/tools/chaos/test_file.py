"""Experiment files: what they may say, and every mistake with its place and a way out."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster.files import datacenter as datacenter_file
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.tools.chaos.file import ExperimentFileError, experiments, load
from cluster.tools.chaos.recognition import is_experiment
from fusion.chaos.experiment.spec import Comparison, Condition, Selector, When
from fusion.chaos.faults.parameters import (
    ClockOffset,
    Direction,
    LinkCut,
    LinkImpairment,
    StolenCpu,
)

GOOD: dict[str, Any] = {
    "question": "What happens?",
    "scenario": "demo",
    "duration": "60s",
    "faults": [{"kind": "host_crash", "at": "5s", "lasts": "20s", "targets": {"rack": "r1"}}],
    "hypotheses": [{"that": "vms_running_share >= 95%"}],
}


def written(folder: Path, changes: dict[str, Any]) -> str:
    path = folder / "first.yaml"
    path.write_text(yaml.safe_dump({**GOOD, **changes}), encoding="utf-8")
    return str(path)


def a_fault(**changes: Any) -> dict[str, Any]:
    return {"kind": "host_crash", "at": "5s", "lasts": "20s", "targets": "cna-01", **changes}


def test_live_expectations_replace_those_on_the_same_figure_and_vms(tmp_path: Path) -> None:
    usual = ["longest_gap_s <= 1s", "longest_gap_s of web-* <= 2s", "violations == 0"]
    live = ["longest_gap_s <= 3s", "given_up == 0"]
    experiment = load(
        written(tmp_path, {"expectations": usual, "live_expectations": live})
    ).experiment
    assert [each.bound for each in experiment.expectations] == [1, 2, 0]
    assert list(map(str, experiment.for_live_world().expectations)) == [
        "longest_gap_s <= 3",
        "given_up == 0",
        "longest_gap_s of web-* <= 2",
        "violations == 0",
    ]


def test_a_file_becomes_an_experiment(tmp_path: Path) -> None:
    link = {"planes": "storage", "direction": "out"}
    faults = [
        a_fault(name="plug", targets={"role": "host", "count": 2}),
        a_fault(kind="partition", targets="cna-08", peers=["san-*"], **link),
        a_fault(kind="slow_link", targets="cna-07", latency="200ms", loss="5%"),
    ]
    source = written(
        tmp_path,
        {
            "seed": 7,
            "faults": faults,
            "orders": [{"at": "10s", "migrate": {"names": ["web-*"], "share": "25%"}}],
            "hypotheses": [
                {"name": "slow", "that": "latency_p95_s of web-* <= 200ms", "when": "on-chaos"}
            ],
            "aborts": ["hosts_normal <= 3"],
        },
    )
    loaded = load(source)
    experiment = loaded.experiment
    assert (experiment.name, experiment.seed, loaded.datacenter.seed) == ("first", 7, 7)
    plug, cut, slow = experiment.faults
    assert (plug.name, plug.at_s, plug.lasts_s) == ("plug", 5.0, 20.0)
    assert plug.targets == Selector(role="host", count=2)
    assert cut.parameters == LinkCut(peers=(), direction=Direction.OUT, planes=("storage",))
    assert cut.peers == Selector(names=("san-*",))
    assert slow.parameters == LinkImpairment(peers=(), latency_s=0.2, loss=0.05)
    assert experiment.orders[0].vms == Selector(names=("web-*",), share=0.25)
    (hypothesis,) = experiment.hypotheses
    assert hypothesis.when is When.ON_CHAOS
    assert hypothesis.condition == Condition("latency_p95_s", Comparison.AT_MOST, 0.2, "web-*")
    assert load(source, seed=9).experiment.seed == 9


def test_faults_of_hosts_become_what_they_do(tmp_path: Path) -> None:
    faults = [
        a_fault(kind="power_off"),
        {"kind": "reboot", "at": "5s", "targets": "cna-02"},
        a_fault(kind="slow_host", targets="cna-03", percent=40),
        a_fault(kind="clock_offset", targets="cna-03", offset="-1m30s"),
        a_fault(kind="clock_offset", targets="cna-03", offset="250ms"),
        a_fault(kind="node_loss", targets={"role": "host", "count": 1}),
    ]
    found = load(written(tmp_path, {"faults": faults})).experiment.faults
    assert [fault.parameters for fault in found] == [
        None,
        None,
        StolenCpu(percent=40.0),
        ClockOffset(offset_s=-90.0),
        ClockOffset(offset_s=0.25),
        None,
    ]


def test_clients_of_the_experiment_take_the_place_of_the_datacenters(tmp_path: Path) -> None:
    source = written(tmp_path, {"clients": [{"vms": ["batch-01"], "every": "5s"}]})
    (client,) = load(source).datacenter.clients
    assert (client.vm, client.every_s) == ("batch-01", 5.0)


def test_an_experiment_can_change_its_datacenter(tmp_path: Path) -> None:
    hosts = [{"name": "new-{}", "count": 9, "cores": 8, "mhz": 2600, "memory": "64GiB"}]
    changes = {
        "faults": [a_fault(targets="new-9")],
        "hosts": hosts,
        "clusters": [{"name": "production", "drs": True}],
        "heartbeat": {"interval": "2s"},
    }
    datacenter = load(written(tmp_path, changes)).datacenter
    assert [host.name for host in datacenter.hosts] == [f"new-{k}" for k in range(1, 10)]
    assert datacenter.clusters[0].drs
    assert datacenter.heartbeat_interval_s == 2.0
    assert datacenter.vms == datacenter_file.load("demo").vms
    with pytest.raises(ExperimentFileError) as refused:
        load(written(tmp_path, {**changes, "clusters": [{"name": "production", "drs": 7}]}))
    assert refused.value.mistakes[0].startswith("clusters[0].drs")


def test_quantities_as_people_type_them(tmp_path: Path) -> None:
    plain = [
        a_fault(kind="slow_host", percent=50, lasts="10s"),
        a_fault(kind="slow_link", targets="cna-07", latency="200ms", loss="5%"),
        a_fault(kind="load_burst", targets={"role": "vm", "count": 2}, percent=50),
    ]
    typed = [
        a_fault(kind="slow_host", percent="50 %", lasts="10 sec", at="00:00:05"),
        a_fault(kind="slow_link", targets="cna-07", latency="200 MS", loss="0.05"),
        a_fault(kind="load_burst", targets={"role": "vm", "count": "2"}, percent="50"),
    ]
    expected = load(written(tmp_path, {"faults": plain})).experiment
    changes = {"faults": typed, "seed": "1", "duration": "1 minute"}
    found = load(written(tmp_path, changes)).experiment
    assert (found.faults, found.seed, found.duration_s) == (expected.faults, 1, 60)


def test_short_forms_say_the_same(tmp_path: Path) -> None:
    faults = [a_fault(targets={"names": "cna-0*", "count": 1})]
    source = written(tmp_path, {"faults": faults, "hypotheses": ["hosts_normal >= 3"]})
    experiment = load(source).experiment
    assert experiment.faults[0].targets == Selector(names=("cna-0*",), count=1)
    (hypothesis,) = experiment.hypotheses
    assert (hypothesis.name, hypothesis.when) == ("Hosts normal ≥ 3", When.EDGE)


def test_faults_of_what_there_is_one_of_need_no_target(tmp_path: Path) -> None:
    kinds = ("vrm_crash", "vrm_hang", "gateway_crash", "gateway_hang")
    faults = [
        {"kind": kind, "at": f"{2 * number}s", "lasts": "1s"} for number, kind in enumerate(kinds)
    ]
    found = load(written(tmp_path, {"faults": faults})).experiment.faults
    assert [fault.targets.role for fault in found] == ["vrm", "vrm", "gateway", "gateway"]


def test_orders_may_be_allowed_to_fail(tmp_path: Path) -> None:
    orders = [{"migrate": "web-01", "may_fail": True}, {"migrate": "web-01"}]
    found = load(written(tmp_path, {"orders": orders})).experiment.orders
    assert [order.may_fail for order in found] == [True, False]


def test_mistakes_of_the_datacenter_name_its_file(tmp_path: Path) -> None:
    (tmp_path / "small.yaml").write_text("hosts: [{name: h1, cores: 4, mhz: 2000, memory: lots}]")
    source = tmp_path / "first.yaml"
    source.write_text(yaml.safe_dump({**GOOD, "datacenter": "small.yaml"}).replace("scenario", "#"))
    with pytest.raises(ExperimentFileError) as refused:
        load(str(source))
    (mistake,) = refused.value.mistakes
    assert mistake.startswith(f"{tmp_path / 'small.yaml'}: hosts[0].memory: 'lots' is not a size")


def test_a_datacenter_file_is_looked_for_beside_the_experiment(tmp_path: Path) -> None:
    (tmp_path / "small.yaml").write_text(
        "hosts: [{name: h1, sockets: 1, cores: 4, mhz: 2000, memory: 16GiB, rack: r1}]\n"
        "clusters: [{name: c}]\n"
    )
    changes = {"scenario": None, "datacenter": "small.yaml"}
    tree = {key: value for key, value in {**GOOD, **changes}.items() if value is not None}
    path = tmp_path / "first.yaml"
    path.write_text(yaml.safe_dump(tree), encoding="utf-8")
    loaded = load(str(path))
    assert [host.name for host in loaded.datacenter.hosts] == ["h1"]
    assert set(loaded.experiment.sources) == {"first.yaml", "small.yaml"}


@pytest.mark.parametrize(
    ("changes", "sentence"),
    [
        (
            {"faults": [a_fault(kind="host_crush")]},
            "faults[0].kind: 'host_crush' is not a fault kind; did",
        ),
        (
            {"faults": [a_fault(targets="cna-99")]},
            "faults[0].targets: host 'cna-99' not found",
        ),
        (
            {"faults": [a_fault(targets={"rack": "r9"})]},
            "faults[0].targets: rack 'r9' not found; available: r1",
        ),
        ({"faults": [a_fault(targets={})]}, "faults[0].targets: must not be empty; for example,"),
        (
            {"faults": [{"kind": "guest_hang", "at": "2s"}]},
            "faults[0].targets: missing; for example, targets: {role: vm, count: 1}",
        ),
        (
            {"faults": [a_fault(targets="web-01")]},
            "faults[0].targets: host 'web-01' not found",
        ),
        ({"faults": [a_fault(peers=False)]}, "faults[0].peers: false is not a mapping; use key:"),
        (
            {"faults": [a_fault(targets={"role": "vm"})]},
            "faults[0].targets.role: this kind cannot target the role vm; use host",
        ),
        (
            {"faults": [a_fault(targets={"role": "host", "count": 9})]},
            "faults[0].targets.count: 9 requested, but only 8 match; must be at most 8",
        ),
        (
            {"faults": [a_fault(lasts="56s")]},
            "faults[0].lasts: the fault would be healed at 1m1s, after",
        ),
        ({"faults": [a_fault(lasts="0s")]}, "faults[0].lasts: must be greater than 0"),
        (
            {"faults": [a_fault(latency="1s")]},
            "faults[0].latency: unknown key; valid keys for host",
        ),
        ({"faults": [a_fault(peers="vrm")]}, "faults[0].peers: host_crash is not a link fault"),
        (
            {"faults": [a_fault(kind="slow_link")]},
            "faults[0]: slow_link has no effect; for example",
        ),
        (
            {"faults": [a_fault(kind="slow_link", latency="fast")]},
            "faults[0].latency: 'fast' is not a duration",
        ),
        (
            {"faults": [a_fault(kind="load_burst", targets="web-01")]},
            "faults[0].percent: missing, but required for load_burst; for example, percent: 50",
        ),
        (
            {"faults": [a_fault(at="61s")]},
            "faults[0].at: is after the end of the experiment; use an earlier time",
        ),
        (
            {"faults": [a_fault(targets={"role": "host", "share": "0%"})]},
            "faults[0].targets.share: '0%' is too small; it must be above 0",
        ),
        (
            {"faults": [a_fault(targets={"host_of": "cna-01"})]},
            "faults[0].targets: VM 'cna-01' not found; available: web-01, web-02",
        ),
        (
            {"faults": [a_fault(kind="partition", peers="cna-01")]},
            "faults[0]: partition has no effect: there is no traffic between its targets and peers",
        ),
        (
            {"faults": [a_fault(kind="partition", peers="vrm", planes=["storage", "service"])]},
            "faults[0]: partition has no effect: its targets and peers have no traffic on "
            "storage, service, only on management",
        ),
        (
            {
                "faults": [
                    a_fault(targets={"role": "host", "count": 5}),
                    a_fault(kind="host_hang", targets={"role": "host", "share": "50%"}),
                ]
            },
            "faults[1]: conflicts with host_crash-1: both affect some of the same 8 targets at "
            "the same time; move one",
        ),
        *(
            (
                {
                    "look": "5s",
                    "faults": [a_fault(at="6s", **fault)],
                    "hypotheses": [{"that": "hosts_normal >= 1", "when": "on-chaos"}],
                },
                "hypotheses[0].when: no sample is taken while a fault is active; use continuous, "
                "or",
            )
            for fault in ({"lasts": "3s"}, {"kind": "reboot", "lasts": "0s"})
        ),
        ({"scenario": None, "datacenter": "x.yaml"}, "datacenter: "),
        (
            {"faults": [a_fault(kind="guest_crash", targets="web-01")]},
            "faults[0].lasts: guest_crash has no duration; remove this key",
        ),
        (
            {"faults": [a_fault(), a_fault(kind="host_hang", at="20s")]},
            "faults[1]: conflicts with host_crash-1: both affect cna-01 at the same time; move one",
        ),
        (
            {
                "faults": [
                    a_fault(kind="partition", peers="vrm"),
                    a_fault(kind="slow_link", targets="vrm", peers=["cna-0*"], latency="1s"),
                ]
            },
            "faults[1]: conflicts with partition-1: both affect cna-01 and vrm at the same time",
        ),
        (
            {"faults": [a_fault(kind="bandwidth")]},
            "faults[0].bandwidth: missing, but required for bandwidth",
        ),
        (
            {"faults": [a_fault(kind="bandwidth", bandwidth=0)]},
            "faults[0].bandwidth: bandwidth lets nothing through; raise the limit, or use "
            "partition",
        ),
        (
            {"faults": [a_fault(kind="bandwidth", bandwidth="1Gbit/s", planes="migration")]},
            "faults[0].planes: bandwidth doesn't slow down migrations, because their page transfer",
        ),
        (
            {"faults": [a_fault(kind="partition", planes=[])]},
            "faults[0].planes: partition doesn't affect any plane; list some, or omit it to "
            "affect all",
        ),
        (
            {"faults": [a_fault(kind="load_burst", targets="web-01", percent=-5)]},
            "faults[0].percent: load_burst doesn't add any load; for example, use percent: 50",
        ),
        (
            {"faults": [a_fault(kind="flapping", down="2s", up="0s")]},
            "faults[0]: flapping needs both a down time and an up time; for example, use down: 2s "
            "up: 5s",
        ),
        (
            {
                "faults": [
                    a_fault(kind="flapping", peers="vrm", down="2s", up="5s"),
                    a_fault(kind="bandwidth", peers="vrm", bandwidth="1Mbit/s"),
                ]
            },
            "faults[1]: conflicts with flapping-1: both affect cna-01 and vrm at the same time",
        ),
        (
            {
                "faults": [
                    a_fault(kind="array_crash", targets={"role": "array"}),
                    a_fault(kind="array_hang", targets={"role": "array"}),
                ]
            },
            "faults[1]: conflicts with array_crash-1: both affect",
        ),
        (
            {
                "faults": [
                    a_fault(kind="array_hang", targets={"role": "array"}),
                    a_fault(kind="full_datastore", at="12s", targets={"role": "datastore"}),
                ]
            },
            "faults[1]: conflicts with array_hang-1: both affect ds-",
        ),
        (
            {"faults": [a_fault(kind="full_datastore", targets={"role": "array"})]},
            "faults[0].targets.role: this kind cannot target the role array; use datastore",
        ),
        (
            {
                "faults": [
                    a_fault(kind="full_datastore", targets={"role": "datastore"}, percent=120)
                ]
            },
            "faults[0].percent: full_datastore cannot take 120 % of a datastore; must be more than",
        ),
        (
            {"faults": [a_fault(kind="guest_memory_hog", targets="web-01", rate="fast")]},
            "faults[0].rate: 'fast' is not a number of bytes per second; "
            "use a value such as 30MiB/s",
        ),
        (
            {"faults": [a_fault(kind="reboot")]},
            "faults[0].lasts: reboot has no duration; remove this key",
        ),
        (
            {"faults": [a_fault(kind="slow_host", percent=120)]},
            "faults[0].percent: slow_host cannot take 120 % of a host's CPU capacity; must be more",
        ),
        (
            {"faults": [a_fault(kind="clock_offset", offset="soon")]},
            "faults[0].offset: 'soon' is not a duration",
        ),
        (
            {"faults": [a_fault(kind="clock_offset", offset="0s")]},
            "faults[0].offset: clock_offset doesn't change the clock; for example, use offset: 30s",
        ),
        *(
            (
                {"faults": [a_fault(kind=kind), a_fault(kind="slow_host", percent=5, at="20s")]},
                f"faults[1]: conflicts with {kind}-1: both affect cna-01 at the same time; move "
                "one",
            )
            for kind in ("power_off", "node_loss", "host_crash")
        ),
        (
            {"hypotheses": [{"that": "vms_runing >= 1"}]},
            "hypotheses[0].that: vms_runing is not a known measurement; did you mean vms_running?",
        ),
        (
            {"hypotheses": [{"that": "rto_s <= 20s"}]},
            "hypotheses[0].that: rto_s only has a value at the end; use it in an expectation",
        ),
        (
            {"hypotheses": ["hosts_normal >= 9"]},
            "hypotheses[0].that: hosts_normal never reaches 9: there are 8 hosts; use at most 8",
        ),
        (
            {"hypotheses": ["hosts_normal > 8"]},
            "hypotheses[0].that: hosts_normal is never above 8: there are 8 hosts; use = 8",
        ),
        ({"live_expectations": ["rto_s < 0"]}, "live_expectations[0]: rto_s is never below 0"),
        ({"expectations": ["rto_s < 0"]}, "expectations[0]: rto_s is never below 0; use = 0"),
        (
            {"expectations": ["availability > 100%"]},
            "expectations[0]: availability is never above 100 %; use = 100%",
        ),
        (
            {"hypotheses": ["vms_running of web-* == 99"]},
            "hypotheses[0].that: vms_running never reaches 99: there are",
        ),
        (
            {"hypotheses": [{"that": "hosts_normal of web-* >= 1"}]},
            "hypotheses[0].that: hosts_normal isn't measured per VM; remove 'of web-*'",
        ),
        (
            {"hypotheses": [{"that": "vms_running of mail-* >= 1"}]},
            "hypotheses[0].that: vms_running of mail-*: VM not found in the datacenter",
        ),
        (
            {"hypotheses": [{"that": "hosts_normal >= 1", "when": "sometimes"}]},
            "hypotheses[0].when: 'sometimes' is not a valid time to check a hypothesis; choices: "
            "start, end, edge,",
        ),
        (
            {"expectations": ["vms_running >= 1"]},
            "expectations[0]: vms_running is measured repeatedly during the run; use it in a "
            "hypothesis",
        ),
        (
            {"expectations": ["availability of batch-* >= 1"]},
            "expectations[0]: availability is measured by clients, but no VM matching batch-* has "
            "any",
        ),
        (
            {"faults": [], "expectations": ["alarm_s <= 5s"]},
            "expectations[0]: alarm_s needs a fault, but there is none; remove it",
        ),
        (
            {"expectations": ["alarm_s of host.ded <= 5s"]},
            "expectations[0]: alarm_s of host.ded: alarm not found; did you mean host.dead?",
        ),
        (
            {"expectations": ["alarms of web-* == 0"]},
            "expectations[0]: alarms of web-*: alarm not found; available (among others): "
            "host.disc",
        ),
        (
            {"expectations": ["migrations_moved >= 1"]},
            "expectations[0]: migrations_moved needs migrations, but there are none; add",
        ),
        (
            {
                "expectations": ["rto_s >= 20s"],
                "faults": [a_fault(kind="load_burst", targets="web-01", percent=50)],
            },
            "expectations[0]: rto_s needs failovers, but no fault affects a host or its links",
        ),
        (
            {"expectations": ["rto_s <= soon"]},
            "expectations[0]: 'soon' is not a valid limit for rto_s; for example",
        ),
        (
            {"expectations": ["rto_s <= 95%"]},
            "expectations[0]: '95%' is not a valid limit for rto_s; for example",
        ),
        (
            {"hypotheses": [{"that": "vms_running_share >= 950"}]},
            "hypotheses[0].that: '950' is not a valid limit for vms_running_share; for example, "
            "95%",
        ),
        *(
            (
                {"hypotheses": [{"that": f"hosts_normal >= {bound}"}]},
                f"hypotheses[0].that: '{bound}' is not a valid limit for hosts_normal; for "
                "example, 3",
            )
            for bound in ("95%", "nan", "inf", "-1")
        ),
        (
            {"expectations": ["fast"]},
            "expectations[0]: 'fast' is not a condition; expected a measurement",
        ),
        ({"look": "90s"}, "look: is longer than the duration; use a shorter"),
        ({"look": "1ms"}, "look: too many samples for this duration; must be at least"),
        ({"scenario": "dmo"}, "scenario: 'dmo' not found; did you mean demo?"),
        (
            {"datacenter": "x.yaml"},
            "scenario: cannot be combined with datacenter; specify either a packaged",
        ),
        (
            {"orders": [{"at": "60s", "migrate": "web-01"}]},
            "orders[0].at: is after the end of the experiment; use",
        ),
        (
            {"orders": [{"at": "1s"}]},
            "orders[0]: no operation is specified; use one of migrate, start, hibernate, wake, "
            "move_volume, power_on, power_off, enter_maintenance, exit_maintenance, fail_over, "
            "fail_back, expand or evacuate, or do with any command",
        ),
        ({"orders": [{"move_volume": "web-01"}]}, "orders[0]: specify one datastore, for example"),
        (
            {"orders": [{"move_volume": "web-01", "to": "x"}]},
            "orders[0].to: datastore 'x' not found",
        ),
        ({"orders": [{"start": "web-01", "to": "x"}]}, "orders[0]: only move_volume and evacuate"),
        (
            {"orders": [{"migrate": "web-01", "power_off": "cna-01"}]},
            "orders[0]: migrate and power_off are separate operations; use one of",
        ),
        (
            {"orders": [{"fail_over": "shop"}]},
            "orders[0].fail_over: site group 'shop' not found; there are none without",
        ),
        (
            {"orders": [{"power_off": "web-01"}]},
            "orders[0].power_off: host 'web-01' not found",
        ),
        ({"durations": "3s"}, "durations: unknown key; did you mean duration?"),
    ],
)
def test_mistakes_are_refused(tmp_path: Path, changes: dict[str, Any], sentence: str) -> None:
    with pytest.raises(DatacenterFileError) as refused:
        load(written(tmp_path, changes))
    assert any(mistake.startswith(sentence) for mistake in refused.value.mistakes), (
        refused.value.mistakes
    )


def test_a_mistake_hides_no_other_one(tmp_path: Path) -> None:
    path = tmp_path / "first.yaml"
    path.write_text(
        "question: 5\n"
        "scenario: demo\n"
        "faults:\n"
        "- host_crash\n"
        "- {kind: crash, at: 10s, lasts: 10s, targets: cna-01}\n"
        "hypotheses: [vms_runing >= 3]\n"
        "expectation: [lost_entries == 0]\n"
    )
    with pytest.raises(ExperimentFileError) as refused:
        load(str(path))
    places = [mistake.split(": ")[0] for mistake in refused.value.mistakes]
    assert sorted(places) == [
        *("duration", "expectation", "faults[0]", "faults[1].kind", "hypotheses[0]"),
        "question",
    ]


def test_parties_are_checked_beside_mistakes_and_those_of_the_datacenter(tmp_path: Path) -> None:
    changes = {"duration": None, "faults": [a_fault(targets="cna-99")], "seed": "one"}
    with pytest.raises(ExperimentFileError) as refused:
        load(written(tmp_path, changes))
    assert [mistake.split(": ")[0] for mistake in refused.value.mistakes] == [
        *("seed", "duration", "faults[0].targets"),
    ]
    changes = {"look": "soon", "vms": [{"name": "a"}], "faults": [a_fault(kind="crash")]}
    with pytest.raises(ExperimentFileError) as refused:
        load(written(tmp_path, changes))
    assert [mistake.split(": ")[0] for mistake in refused.value.mistakes] == [
        *("look", "faults[0].kind", "vms[0].flavour"),
    ]


def test_entries_with_mistakes_hide_no_others(tmp_path: Path) -> None:
    changes = {
        "faults": [a_fault(kind="crash"), a_fault(targets="cna-99"), a_fault(at="10d")],
        "orders": [{"at": "1s"}, {"migrate": "web-99"}],
        "expectations": ["downtime <= 10s"],
    }
    with pytest.raises(ExperimentFileError) as refused:
        load(written(tmp_path, changes))
    assert sorted(mistake.split(": ")[0] for mistake in refused.value.mistakes) == [
        *("expectations[0]", "faults[0].kind", "faults[1].targets", "faults[2].at"),
        *("orders[0]", "orders[1].migrate"),
    ]
    assert "expectations[0]: downtime is not a known measurement; did you mean downtime_s?" in str(
        refused.value
    )


@pytest.mark.parametrize(
    "changes", [{"duration": "long"}, {"faults": [a_fault(kind="crash")]}, {"faults": [5]}]
)
def test_stand_ins_cause_no_mistakes(tmp_path: Path, changes: dict[str, Any]) -> None:
    hypotheses = [{"that": "vms_running >= 0", "when": "on-chaos"}]
    with pytest.raises(ExperimentFileError) as refused:
        load(written(tmp_path, {"hypotheses": hypotheses, **changes}))
    (mistake,) = refused.value.mistakes
    assert mistake.startswith((*changes,))


def test_examples_of_faults_are_those_of_experiments(tmp_path: Path) -> None:
    path = tmp_path / "first.yaml"
    path.write_text("datacenter: small.yaml\nfaults: [host_crash]\n")
    assert is_experiment(str(path))
    with pytest.raises(ExperimentFileError, match=r"faults: \[\{kind: host_crash, at: 10s"):
        load(str(path))


def test_only_what_has_no_default_is_missed(tmp_path: Path) -> None:
    with pytest.raises(ExperimentFileError) as refused:
        load(written(tmp_path, {"faults": [a_fault(kind="flapping")]}))
    assert refused.value.mistakes == (
        "faults[0].down: missing, but required for flapping; for example, down: 2s",
        "faults[0].up: missing, but required for flapping; for example, up: 5s",
    )


def test_faults_that_follow_each_other_or_strike_others_do_not_contradict(tmp_path: Path) -> None:
    faults = [
        a_fault(),
        a_fault(kind="host_hang", at="25s"),
        a_fault(kind="full_datastore", targets={"role": "datastore"}, at="2s", lasts="20s"),
        a_fault(kind="array_crash", targets={"role": "array"}, at="4s", lasts="5s"),
        a_fault(kind="host_hang", targets="cna-02"),
        a_fault(kind="host_hang", targets={"role": "host", "count": 1}, at="46s", lasts="5s"),
        a_fault(kind="slow_host", percent=50, at="2s", lasts="50s"),
        a_fault(kind="partition", targets="cna-03", peers="vrm", planes="management"),
        a_fault(kind="lossy_link", targets="cna-03", peers="san-1", planes="storage", loss=0.5),
    ]
    assert len(load(written(tmp_path, {"faults": faults})).experiment.faults) == 9


@pytest.mark.parametrize("text", ["", "  \n", "- 3", "a: [", "question: 3"])
def test_what_is_no_experiment_is_refused(tmp_path: Path, text: str) -> None:
    path = tmp_path / "first.yaml"
    path.write_text(text)
    with pytest.raises(DatacenterFileError):
        load(str(path))


def test_what_is_not_there_is_said() -> None:
    with pytest.raises(ExperimentFileError, match=r"did you mean one-host-of-eight-dies\?"):
        load("one-host-of-eigth-dies")
    with pytest.raises(ExperimentFileError, match="cannot be read"):
        load("nowhere/x.yaml")
    with pytest.raises(ExperimentFileError, match="demo is a datacenter; choose an experiment"):
        load("demo")


@pytest.mark.parametrize("name", experiments())
def test_packaged_experiments_ask_a_question_and_are_sound(name: str) -> None:
    experiment = load(name).experiment
    assert experiment.name == name
    assert experiment.question.endswith("?")
