"""Services as figures of experiments, in which a second part fails during the first failure."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from tests.support.commands.cli_output import Fusion

DATACENTER = """
hosts: [{name: "h{}", count: 4, cores: 8, mhz: 2600, memory: 32GiB}]
vms:
  - {name: "app-{}", count: 2, boot: 5s, initial_host: [h1, h2], vcpus: 1, mhz: 2000, memory: 2GiB}
  - {name: db, boot: 5s, initial_host: h3, vcpus: 1, mhz: 2000, memory: 2GiB}
traffic: [{name: sql, from: "app-{}", to: db, every: 200ms, time_limit: 300ms}]
"""

EXPERIMENT = """
question: How long is the shop down?
datacenter: shop.yaml
settle: 2s
duration: 50s
services:
  - {name: shop, needs: [{any: "app-*"}, {any: db, over: sql}]}
  - {name: site, needs: [{any: "app-*"}], wants: [{service: shop}]}
faults:
  - {name: app, kind: host_crash, at: 5s, lasts: 30s, targets: h1}
  - {name: db, kind: host_crash, at: 8s, lasts: 27s, targets: h3}
hypotheses:
  - {name: up at the edges, that: service_up_share >= 100%, when: edge}
  - {name: up all the time, that: service_up_share of shop >= 100%, when: continuous}
expectations:
  - service_lost_s of shop <= 8s
  - service_longest_outage_s of site <= 0s
  - service_degraded_s of site >= 8s
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "shop.yaml").write_text(DATACENTER, encoding="utf-8")
    path = tmp_path / "two-hosts.yaml"
    path.write_text(EXPERIMENT, encoding="utf-8")
    return path


def test_a_dead_application_does_not_hide_that_the_database_is_down(
    fusion: Fusion, file: Path
) -> None:
    found = fusion("chaos", "run", str(file), "--json")
    assert found.code == 1, found.err
    judged = [each["judgement"] for each in found.document["findings"]]
    assert judged == ["pass", "fail", "fail", "pass", "pass"]
    shop, site = found.document["run"]["services"]
    [outage] = shop["outages"]
    assert outage["reason"] == "any db"
    assert 8.0 <= outage["from_s"] < 9.0
    assert shop["lost_s"] == pytest.approx(site["degraded_s"])
    down = [
        look["at_s"]
        for look in found.document["run"]["looks"]
        if look["values"]["service_up_share@shop"] < 1.0
    ]
    assert down[0] - outage["from_s"] < 3.0  # hosts report requests at every heartbeat
    assert abs(down[-1] - outage["to_s"]) < 3.0


@pytest.mark.parametrize(
    ("condition", "words"),
    [
        ("service_lost_s of shp <= 1s", "service not found; did you mean shop?"),
        ("service_lost_s of db* <= 1s", "service not found; available: shop, site"),
        ("service_up_share >= 1", "is measured repeatedly"),
    ],
)
def test_conditions_on_unknown_services_are_refused(
    fusion: Fusion, file: Path, condition: str, words: str
) -> None:
    text = EXPERIMENT.replace("service_lost_s of shop <= 8s", condition)
    file.write_text(text, encoding="utf-8")
    found = fusion("chaos", "run", str(file))
    assert found.code == 2
    assert f"expectations[0]: {condition.split(maxsplit=1)[0]}" in found.err
    assert words in found.err


def test_without_services_their_figures_are_refused(fusion: Fusion, file: Path) -> None:
    text = EXPERIMENT[: EXPERIMENT.index("services:")] + EXPERIMENT[EXPERIMENT.index("faults:") :]
    file.write_text(text, encoding="utf-8")
    found = fusion("chaos", "run", str(file))
    assert found.code == 2
    assert (
        "service_lost_s measures services, but the datacenter doesn't have any; add services"
        in found.err
    )


def test_availability_and_error_budget_are_judged_for_each_seed(fusion: Fusion, file: Path) -> None:
    wanted = "[service_availability of shop >= 99.9%, service_error_budget_used <= 5%]"
    file.write_text(f"{EXPERIMENT.partition('hypotheses')[0]}expectations: {wanted}\n", "utf-8")
    junit = file.with_name("junit.xml")
    found = fusion(
        "chaos",
        "run",
        "--verbose",
        str(file),
        "--seeds",
        "1..2",
        "--jobs",
        "1",
        "--junit",
        str(junit),
    )
    assert found.code == 1, found.err
    assert "service_error_budget_used of shop" in found.out
    messages = [each.attrib["message"] for each in ET.parse(junit).iter("failure")]
    assert len(messages) >= 2
    assert all("% over 50s (expected ≥ 99.9 %)" in each for each in messages)


@pytest.mark.parametrize(
    ("every", "limit"), [("1s", "2s"), ("200ms", "1500ms"), ("500ms", "300ms")]
)
def test_availability_equals_the_share_of_time_with_answers(fusion, file, every, limit) -> None:
    pace = f"every: {every}, time_limit: {limit}"
    datacenter = DATACENTER.replace("every: 200ms, time_limit: 300ms", pace)
    file.with_name("shop.yaml").write_text(f"{datacenter}clients: [{{vms: db, {pace}}}]\n")
    file.write_text(
        EXPERIMENT.partition("services")[0]
        + "faults: [{kind: partition, planes: service, at: 5s, lasts: 25s, targets: h3}]\n"
        + "expectations: [availability >= 60%, traffic_availability >= 60%]\n"
    )
    found = fusion("chaos", "run", str(file), "--json")
    assert found.code == 1, found.err
    outcomes = found.document["run"]["outcomes"]
    for prefix in ("", "traffic_"):
        answering = 1 - outcomes[f"{prefix}longest_gap_s"] / 50
        assert outcomes[f"{prefix}availability"] == pytest.approx(answering, abs=0.04)


@pytest.mark.parametrize(
    ("cuts", "takeover", "code"),
    [
        (["h1, peers: [h2, h3]", "h2, peers: h3"], "", 1),
        (["h1, peers: [h2, h3]"], "", 0),
        (["h1, peers: [h2, h3]"], ", takeover: 2s", 0),
        (["h1, peers: [h2, h3]"], ", takeover: 6s", 1),
        (["h1, peers: [h2, h3], planes: migration"], ", takeover: 2s", 0),
        (["h1, peers: h4"], ", takeover: 2s", 0),
        (["h1, peers: [h2, h3, gateway]", "h2, peers: [h3, gateway]"], "", 1),
    ],
)
def test_members_that_cannot_reach_each_other_are_no_majority(fusion, file, cuts, takeover, code):
    assert_quorum_verdict(fusion, file, "partition", cuts, takeover=takeover, code=code)


@pytest.mark.parametrize(
    ("kind", "code"),
    [
        ("lossy_link, loss: 22%", 3),
        ("lossy_link, loss: 10%", 0),
        ("slow_link, latency: 400ms, jitter: 100ms", 3),
        ("slow_link, latency: 499ms", 0),
    ],
)
def test_poor_links_of_the_leader_leave_its_service_unknown(fusion, file, kind, code):
    cuts = ["h1, peers: [h2, h3]"]
    assert_quorum_verdict(fusion, file, kind, cuts, takeover=", takeover: 2s", code=code)


def test_patient_clients_do_not_prove_a_quorum_over_slow_links(fusion, file):
    file.with_name("shop.yaml").write_text(DATACENTER + "clients: [{vms: all, time_limit: 5s}]")
    cuts = ["[h1, h2], peers: [h1, h2, h3, gateway]"]
    assert_quorum_verdict(fusion, file, "slow_link, latency: 600ms", cuts, takeover="", code=3)


def test_delays_between_members_add_up(fusion, file):
    cuts, kind = ["h1, peers: [h2, h3]"] * 2, "slow_link, latency: 250ms"
    assert_quorum_verdict(fusion, file, kind, cuts, takeover=", takeover: 2s", code=3)


@pytest.mark.parametrize(("peer", "code"), [("[h2, h3]", 3), ("h4", 0)])
def test_only_losses_between_members_add_up(fusion, file, peer, code):
    cuts = ["h1, peers: [h2, h3], loss: 21%", f"h1, peers: {peer}, loss: 2%"]
    assert_quorum_verdict(fusion, file, "lossy_link", cuts, takeover=", takeover: 2s", code=code)


def test_a_random_fault_does_not_take_the_name_of_another(fusion, file):
    plan = "faults: {slow_link: {after: 2s, lasts: 2s, latency: 1ms}, heal: 1s}"
    file.with_name("shop.yaml").write_text(DATACENTER + plan)
    file.write_text(
        "question: Up?\ndatacenter: shop.yaml\nduration: 8s\nrandom_faults: true\n"
        "faults: [{name: random-1, kind: host_crash, targets: h4}]\nexpectations: [given_up == 0]"
    )
    faults = fusion("chaos", "run", str(file), "--json").document["run"]["faults"]
    kinds = {each["name"]: each["kind"] for each in faults}
    assert (kinds["random-1"], kinds["random-2"]) == ("host_crash", "slow_link")


def test_slight_random_delays_do_not_split_a_majority(fusion, file):
    plan = "faults: {slow_link: {after: 2s, lasts: 2s, latency: 1ms, between: host-host}, heal: 1s}"
    file.with_name("shop.yaml").write_text(DATACENTER + plan)
    file.write_text(
        "question: Is there a quorum?\ndatacenter: shop.yaml\nduration: 15s\nrandom_faults: true\n"
        "services: [{name: store, needs: [{majority: '*', takeover: 2s}]}]\n"
        "expectations: [service_lost_s <= 5s]\n"
    )
    found = fusion("chaos", "run", str(file))
    assert (found.code, "slow_link on" in found.out) == (0, True), found.out + found.err


def assert_quorum_verdict(fusion, file, kind, cuts, *, takeover, code):
    faults = ", ".join(f"{{kind: {kind}, at: 2s, lasts: 8s, targets: {it}}}" for it in cuts)
    file.write_text(
        "question: Is there a quorum?\ndatacenter: shop.yaml\nduration: 15s\nservices:\n"
        f"  - {{name: store, needs: [{{majority: '*'{takeover}}}]}}\n"
        "  - {name: api, needs: [{service: store}]}\n"
        f"faults: [{faults}]\nexpectations: [service_lost_s of api <= 5s]\n"
    )
    found = fusion("chaos", "run", str(file), "--json")
    assert found.code == code, found.err
    assert ("only real programs can show" in found.out) == (code == 3)


@pytest.mark.parametrize("prefix", ["", "traffic_"])
def test_a_request_that_is_open_at_the_end_is_no_success(fusion, file, prefix):
    datacenter = (
        DATACENTER.replace("300ms", "60s") + "clients: [{vms: db, every: 1s, time_limit: 60s}]"
    )
    file.with_name("shop.yaml").write_text(datacenter)
    wanted = ("availability >= 99%", "errors == 0", "longest_gap_s < 20s", "availability >= 10%")
    file.write_text(
        "question: Up?\ndatacenter: shop.yaml\nduration: 18s\n"
        "faults: [{kind: partition, planes: service, at: 5s, targets: h3}]\n"
        f"expectations: {[prefix + each for each in wanted]}"
    )
    findings = fusion("chaos", "run", str(file), "--json").document["findings"]
    # Only the lowest limit holds for the duration, now that the open request has failed.
    assert [each["judgement"] for each in findings] == [*["inconclusive"] * 3, "pass"]


@pytest.mark.parametrize(("host", "is_named"), [("h1", True), ("h4", False)])
def test_a_pass_names_a_sender_that_was_down(fusion, file, host, is_named):
    file.write_text(
        "question: Up?\ndatacenter: shop.yaml\nduration: 40s\n"
        f"faults: [{{kind: host_crash, at: 5s, targets: {host}}}]\n"
        "expectations: [traffic_availability >= 99%]"
    )
    found = fusion("chaos", "run", str(file))
    assert (found.code, "app-1 sent no requests" in found.out) == (0, is_named)


@pytest.mark.parametrize("figure", ["latency_p95_s", "traffic_latency_p95_s"])
@pytest.mark.parametrize(("delay", "code"), [("200ms", 1), ("20ms", 0)])
def test_a_slow_sender_keeps_its_share_of_a_percentile(fusion, file, figure, delay, code):
    often = "every: 10ms, time_limit: 2s"
    senders = {
        "latency_p95_s": f"clients: [{{vms: app-*, {often}}}]",
        "traffic_latency_p95_s": f"traffic: [{{from: app-*, to: db, {often}}}]",
    }
    file.with_name("shop.yaml").write_text(DATACENTER.partition("traffic:")[0] + senders[figure])
    file.write_text(
        "question: Is it quick?\ndatacenter: shop.yaml\nduration: 8s\n"
        f"faults: [{{kind: slow_link, latency: {delay}, at: 1s, lasts: 5s, targets: h1}}]\n"
        f"hypotheses: [{{that: {figure} <= 300ms, when: continuous}}]\n"
    )
    assert fusion("chaos", "run", str(file)).code == code


@pytest.mark.parametrize(
    ("that", "lasts", "code"),
    [
        ("latency_p95_s <= 300ms, tolerance: 3s", "7s", 1),
        ("traffic_latency_p95_s <= 300ms, tolerance: 3s", "7s", 3),
        ("latency_p95_s <= 300ms, tolerance: 9s", "7s", 0),
        ("traffic_latency_p95_s <= 300ms, tolerance: 9s", "7s", 0),
        ("traffic_latency_p95_s of app-1 <= 300ms, tolerance: 3s", "7s", 3),
        ("traffic_latency_p95_s <= 10s", "7s", 0),
        ("traffic_latency_p95_s <= 300ms, tolerance: 6s", "7s", 3),
        # The answer comes after 16 s, in the epilogue.
        ("latency_p95_s <= 15s", "", 3),
        ("latency_p95_s <= 20s", "", 0),
        ("traffic_latency_p95_s <= 20s, tolerance: 20s", "", 0),
        ("answered_share >= 60%", "", 0),
        ("answered_share >= 40%", "", 0),
    ],
)
def test_a_request_counts_while_it_is_open(fusion, file, that, lasts, code):
    patient = "every: 100ms, time_limit: 30s"
    senders = f"clients: [{{vms: app-*, {patient}}}]\ntraffic: [{{from: app-*, to: db, {patient}}}]"
    file.with_name("shop.yaml").write_text(DATACENTER.partition("traffic:")[0] + senders)
    delay = f"4s, lasts: {lasts}" if lasts else "8s"
    file.write_text(
        "question: Is it quick?\ndatacenter: shop.yaml\nduration: 15s\n"
        f"faults: [{{kind: slow_link, at: 2s, targets: h1, planes: service, latency: {delay}}}]\n"
        f"hypotheses: [{{when: continuous, that: {that}}}]\n"
    )
    found = fusion("chaos", "run", str(file), "--report", str(file.with_name("report")))
    assert found.code == code, found.out


@pytest.mark.parametrize("prefix", ["", "traffic_"])
@pytest.mark.parametrize(
    ("that", "time_limit", "duration", "code"),
    [
        ("latency_p95_s <= 6s", "30s", "25s", 1),
        ("latency_p95_s <= 20s", "30s", "25s", 0),
        ("latency_p95_s <= 20s", "30s", "9s", 0),
        ("answered_share >= 99%", "7s", "25s", 1),
        ("answered_share >= 99%", "30s", "25s", 0),
        ("answered_share >= 99%", "30s", "9s", 0),
        ("answered_share >= 99%", "7s", "8s", 3),
    ],
)
def test_on_chaos_covers_requests_that_end_after_the_fault(
    fusion, file, *, prefix, that, time_limit, duration, code
):
    keys = f"every: 200ms, time_limit: {time_limit}"
    senders = f"clients: [{{vms: app-*, {keys}}}]\ntraffic: [{{from: app-*, to: db, {keys}}}]"
    file.with_name("shop.yaml").write_text(DATACENTER.partition("traffic:")[0] + senders)
    file.write_text(
        f"question: Is it quick?\ndatacenter: shop.yaml\nduration: {duration}\n"
        "faults: [{kind: slow_link, at: 2s, lasts: 4s, targets: h1, planes: service, latency: 8s}]"
        f"\nhypotheses: [{{when: on-chaos, that: {prefix}{that}}}]\n"
    )
    found = fusion("chaos", "run", str(file))
    assert found.code == code, found.out


def test_an_early_error_does_not_hide_the_timeouts_after_a_fault(fusion, file):
    clients = (
        "clients: [{vms: db, every: 200ms}, {name: hasty, vms: app-1, time_limit: 300ms}, "
        + ", ".join(f"{{name: patient-{n}, vms: app-1, time_limit: 7s}}" for n in range(8))
        + "]"
    )
    file.with_name("shop.yaml").write_text(DATACENTER + clients)
    file.write_text(
        "question: Up?\ndatacenter: shop.yaml\nduration: 15s\n"
        "faults:\n"
        "  - {kind: slow_link, at: 2s, lasts: 4s, targets: h1, planes: service, latency: 8s}\n"
        "hypotheses: [{that: answered_share >= 75%, when: on-chaos}]"
    )
    assert fusion("chaos", "run", str(file)).code == 1


def test_the_time_without_a_gateway_is_no_latency(fusion, file):
    clients = "clients: [{vms: db, every: 200ms}, {vms: app-1, every: 5s, time_limit: 30s}]"
    file.with_name("shop.yaml").write_text(DATACENTER + clients)
    file.write_text(
        "question: Fast?\ndatacenter: shop.yaml\nduration: 25s\n"
        "faults: [{kind: gateway_crash, at: 5s, lasts: 10s}]\n"
        "hypotheses: [{that: latency_p95_s <= 1s, when: continuous, tolerance: 11s}]"
    )
    found = fusion("chaos", "run", str(file))
    assert found.code == 0, found.out
