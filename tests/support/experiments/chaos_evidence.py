"""Evidence of experiments with every kind of result, for tests of reports."""

from __future__ import annotations

import math
from dataclasses import replace

from cluster.tools.chaos.report.answer import Answer
from cluster.tools.chaos.simulated.seeds import SeedOutcome
from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage, OutageStep
from fusion.availability.services.error_budget import error_budget
from fusion.availability.services.outages import OutagePeriod
from fusion.chaos.experiment.evidence import (
    BlastRadius,
    ClientResult,
    Evidence,
    Finding,
    Judgement,
    Measurement,
    ObservedEvent,
    ObservedFailover,
    ObservedFault,
    ObservedMigration,
    ObservedRecommendation,
    Run,
    ServiceResult,
    Span,
    TrafficResult,
    Verdict,
    World,
)
from fusion.chaos.experiment.spec import (
    Comparison,
    Condition,
    Experiment,
    Hypothesis,
    PlannedFault,
    Selector,
    When,
)
from fusion.chaos.faults.kinds import FaultKind
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.spec import ClusterSpec, Datacenter

#: For texts that also look at the datacenter of the evidence.
EMPTY = Datacenter("empty", (ClusterSpec("empty"),), ())

LASTS_S = 120.0
STRUCK_S, HEALED_S = 20.0, 60.0
PHASES = ("detected", "fenced", "queued", "placed", "started", "running")

RUNNING = Hypothesis(
    "every VM runs", Condition("vms_running_share", Comparison.EQUAL, 1.0), When.EDGE
)
ANSWERED = Hypothesis(
    "clients are answered",
    Condition("answered_share", Comparison.AT_LEAST, 0.85),
    When.ON_CHAOS,
    tolerance_s=5.0,
)
RTO = Condition("rto_s", Comparison.AT_MOST, 30.0)
LOST = Condition("lost_durable_entries", Comparison.EQUAL, 0.0)
GAP = Condition("longest_gap_s", Comparison.AT_MOST, 30.0, "web-*")

EXPERIMENT = Experiment(
    name="one-host-of-eight-dies",
    question="What happens to my services when one host of eight dies?",
    scenario="demo",
    duration_s=LASTS_S,
    faults=(
        PlannedFault(
            "a host dies",
            FaultKind.HOST_CRASH,
            STRUCK_S,
            HEALED_S - STRUCK_S,
            Selector(role="host", count=1),
        ),
    ),
    hypotheses=(RUNNING, ANSWERED),
    expectations=(RTO, LOST, GAP),
    sources={"one-host-of-eight-dies.yaml": "5f2c" * 16},
)

CONTROL = Run(
    looks=tuple(
        Measurement(
            float(at_s),
            {
                "vms_running_share": 1.0,
                "hosts_normal": 8.0,
                "answered_share": 1.0,
                "latency_p95_s": 0.004 + 0.001 * (at_s % 3),
            },
        )
        for at_s in range(121)
    ),
    outcomes={"longest_gap_s": 1.01, "availability": 1.0, "lost_durable_entries": 0.0},
)


def passed() -> Evidence:
    """Return a passed experiment: one host of eight dies, and its five VMs are restarted."""
    run = Run(
        looks=tuple(_look(float(at_s)) for at_s in range(121)),
        outcomes={
            "detection_s": 4.2,
            "rto_s": 22.4,
            "failovers": 5.0,
            "given_up": 0.0,
            "longest_gap_s": 23.1,
            "longest_gap_s@web-*": 23.1,
            "availability": 0.97613,
            "lost_entries": 3.0,
            "lost_durable_entries": 0.0,
        },
        states=(
            *(Span(f"cna-0{n}", "normal", 0.0, LASTS_S) for n in (1, 2, 4, 5, 6, 7, 8)),
            Span("cna-03", "normal", 0.0, 23.0),
            Span("cna-03", "disconnected", 23.0, 24.2),
            Span("cna-03", "faulty", 24.2, 61.0),
            Span("cna-03", "booting", 61.0, 84.0),
            Span("cna-03", "normal", 84.0, LASTS_S),
            Span("web-01", "unknown", 23.0, 30.6),
            Span("web-01", "starting", 30.6, 40.7),
            Span("build-02", "migrating", 88.0, 97.5),
        ),
        faults=(
            ObservedFault(
                "a host dies", "host_crash", ("cna-03",), (), STRUCK_S, HEALED_S, observed=True
            ),
        ),
        recoveries=tuple(recovery(number) for number in range(5)),
        accounts=tuple(map(restart_account, range(5))),
        guest_outages=(guest_outage("web-01", STRUCK_S, 40.7),),
        migrations=(
            ObservedMigration("build-02", "cna-01", "cna-05", 88.0, 97.5, 0.21, "moved"),
            ObservedMigration("db-01", "cna-02", "cna-03", 90.0, 104.0, 0.0, "cancelled"),
        ),
        clients=tuple(client(number, missed=number < 5) for number in range(16)),
        traffic=(
            TrafficResult("sql", "web-02", "db-01", 600, 560, 8.5, ((21.0, 29.5),)),
            TrafficResult("sql", "web-03", "db-02", 600, 600, 0.2, ()),
        ),
        events=(
            ObservedEvent(23.0, "warning", "host.disconnected", "host cna-03 is not responding"),
            ObservedEvent(24.2, "error", "host.faulty", "host cna-03 is dead: 5 VMs are restarted"),
            *(
                ObservedEvent(
                    36.0 + n, "info", "vm.restarted", f"VM web-0{n + 1} runs on cna-0{4 + n}"
                )
                for n in range(5)
            ),
            ObservedEvent(
                84.0, "info", "host.normal", "host cna-03 made itself known (incarnation 2)"
            ),
        ),
    )
    findings = (
        Finding(RUNNING, Judgement.PASS, "All VMs ran before and after.", 1.0, 1.0),
        Finding(ANSWERED, Judgement.PASS, "At least 87.5 % were answered.", 0.875, 1.0),
        Finding(RTO, Judgement.PASS, "The longest failover took 22.4 s.", 22.4, None),
        Finding(LOST, Judgement.PASS, "Nothing that was on disk was lost.", 0.0, 0.0),
        Finding(GAP, Judgement.PASS, "No client of web-* waited longer than 23.1 s.", 23.1, 1.01),
    )
    return Evidence(
        experiment=EXPERIMENT,
        world=World.SIMULATED,
        seed=7,
        control=CONTROL,
        run=run,
        verdict=Verdict(
            Judgement.PASS,
            "Every VM was back within 22.4 s, and nothing durable was lost.",
            findings,
        ),
        blast=BlastRadius(
            planned=("cna-03", *(f"web-0{n}" for n in range(1, 6))),
            actual=("cna-03", *(f"web-0{n}" for n in range(1, 6))),
        ),
        command="fusion chaos run one-host-of-eight-dies --world simulated --seeds 7",
        versions={"fusion": "0.1.0", "python": "3.11.7", "numpy": "2.4.6", "grpcio": "1.85.1"},
        digest="b1946ac92492d2347c6235b4d2611184",
    )


def failed() -> Evidence:
    """Return a failed one: a failover took too long, and more VMs were affected than planned."""
    evidence = passed()
    findings = (
        *evidence.verdict.findings[:2],
        Finding(RTO, Judgement.FAIL, "The longest failover took 41.2 s, 11.2 s too long.", 41.2),
        *evidence.verdict.findings[3:],
    )
    run = replace(evidence.run, outcomes={**evidence.run.outcomes, "rto_s": 41.2, "given_up": 1.0})
    return replace(
        evidence,
        run=run,
        verdict=Verdict(
            Judgement.FAIL, "A failover took 41.2 s, where 30 s are allowed.", findings
        ),
        blast=BlastRadius(
            planned=("cna-03", "web-09"),
            actual=("cna-03", "web-01", "web-02", "db-01"),
            carried=("web-01", "web-02", "web-03"),
        ),
    )


def inconclusive() -> Evidence:
    """Return one without a steady state at its start, so that no fault was injected."""
    evidence = passed()
    unsteady = Finding(
        RUNNING, Judgement.INCONCLUSIVE, "Before the faults, 39 of 40 VMs ran.", 0.975, 1.0
    )
    return replace(
        evidence,
        run=Run(looks=(_look(0.0),), outcomes={}),
        verdict=Verdict(
            Judgement.INCONCLUSIVE,
            "There was no steady state before.",
            (unsteady,),
            is_by_findings=False,
        ),
        blast=BlastRadius(planned=("cna-03",), actual=()),
    )


def aborted() -> Evidence:
    """Return one that an abort condition ended half-way, with a fault that could not be undone."""
    evidence = passed()
    run = replace(
        evidence.run,
        looks=evidence.run.samples[:56],
        states=evidence.run.states[:10],
        migrations=(),
        faults=(
            ObservedFault(
                "the link is cut",
                "partition",
                ("cna-03",),
                ("vrm",),
                STRUCK_S,
                math.inf,
                observed=False,
                unhealed="cna-03 is not responding",
            ),
        ),
        aborted="vms_running_share <= 0.5 held for 3 s",
    )
    return replace(
        evidence,
        run=run,
        verdict=Verdict(Judgement.ABORTED, run.aborted, ()),
    )


def without_clients() -> Evidence:
    """Return one without clients, and without requests between VMs."""
    evidence = passed()
    looks = tuple(
        Measurement(look.at_s, {k: v for k, v in look.values.items() if "vms" in k or "hosts" in k})
        for look in evidence.run.samples
    )
    outcomes = {"rto_s": 22.4, "detection_s": 4.2}
    run = replace(evidence.run, looks=looks, outcomes=outcomes, clients=(), traffic=())
    return replace(evidence, run=run)


def crowded() -> Evidence:
    """Return a large one: a rack with 200 VMs dies, 200 clients and thirty faults at once."""
    evidence = passed()
    run = replace(
        evidence.run,
        recoveries=tuple(recovery(number) for number in range(200)),
        accounts=tuple(map(restart_account, range(200))),
        clients=tuple(client(number, missed=True) for number in range(200)),
        faults=tuple(
            ObservedFault(
                f"fault {n}", "slow_link", (f"cna-{n:02d}",), (), 3.0 * n, 3.0 * n + 12, True
            )
            for n in range(30)
        ),
        states=tuple(
            span
            for n in range(40)
            for span in (
                Span(f"cna-{n:02d}", "normal", 0.0, 20.0 + n),
                Span(f"cna-{n:02d}", "isolated", 20.0 + n, 40.0 + n),
                Span(f"cna-{n:02d}", "normal", 40.0 + n, LASTS_S),
            )
        ),
        events=tuple(
            ObservedEvent(n / 10, "info", "vm.restarted", f"VM web-{n:03d} runs again")
            for n in range(900)
        ),
    )
    names = tuple(f"web-{n:03d}" for n in range(200))
    return replace(evidence, run=run, blast=BlastRadius(planned=names, actual=names[:150]))


def balanced() -> Evidence:
    """Return one in which balancing moved VMs, and power management switched a host off and on."""
    evidence = passed()
    causes = (
        ("web-11", "request", ""),
        ("web-12", "evacuation", ""),
        ("web-13", "balance", "VM web-13 from cna-01 to cna-02: cna-01 is at 82 %"),
        ("web-14", "rule", "VM web-14 from cna-01 to cna-02: must not run with web-13"),
    )
    migrations = tuple(
        ObservedMigration(vm, "cna-01", "cna-02", 60.0, 75.0, 0.1, "moved", cause, why)
        for vm, cause, why in causes
    )
    moves = tuple(_recommendation("migrate", cause, why, vm=vm) for vm, cause, why in causes if why)
    switches = (
        _recommendation("power-off", "underload", "power off host cna-01: the load rises to 50 %"),
        _recommendation("power-on", "demand", "power on host cna-01: the expected load is 81 %"),
    )
    looks = tuple(
        replace(look, values={**look.values, "cpu_distance": 0.4 if look.at_s < 75 else 0.08})
        for look in evidence.run.samples
    )
    run = replace(
        evidence.run, looks=looks, migrations=migrations, recommendations=(*moves, *switches)
    )
    return replace(evidence, run=run)


def _recommendation(action: str, reason: str, why: str, vm: str = "") -> ObservedRecommendation:
    began_s = 90.0 if action == "power-on" else 60.0
    return ObservedRecommendation(
        action=action,
        reason=reason,
        why=why,
        vm=vm,
        host="cna-01",
        destination="cna-02" if vm else "",
        began_s=began_s,
        ended_s=began_s + 15.0,
        outcome="done",
        host_loads=(0.82, 0.61),
        destination_loads=(0.2, 0.41) if vm else None,
        deviations=(0.31, 0.1) if vm else None,
        gain_s=120.0 if vm else 0.0,
        cost_s=1.5 if vm else 0.0,
    )


def violated() -> Evidence:
    """Return one with a violated invariant; the message contains a name that a user chose."""
    evidence = failed()
    broken = "at most one instance holds the epoch: <script>alert('web-01')</script> & \"web-02\""
    why = f"An invariant was violated: {broken}"
    verdict = replace(evidence.verdict, why=why, is_by_findings=False)
    return replace(evidence, run=replace(evidence.run, violations=(broken,)), verdict=verdict)


def service_result(name, lost_s, *others, period_s=100.0, objective=0.999, **keys) -> ServiceResult:
    budget = error_budget(objective, lost_s, period_s)
    return ServiceResult(
        name, lost_s, *others, period_s=period_s, objective=objective, **budget, **keys
    )


def with_services() -> Evidence:
    """Return one with services: one was down and degraded, one answered, one is unknown."""
    evidence = passed()
    reason = "any <b>web</b>-*"
    outages = (OutagePeriod(23.0, 26.0, 0.75, reason), OutagePeriod(26.0, 41.0, 0.0, reason))
    degraded = (OutagePeriod(60.0, 70.0, 1.0, "any cache-*"),)
    services = (
        service_result("shop", 15.75, 18.0, 10.0, outages, degraded, has_objective=True),
        service_result("login", 0.0, 0.0, 0.0),
        service_result(
            "search", 0.0, 0.0, 0.0, unknown="probe stopped sending requests for a while"
        ),
    )
    outcomes = {**evidence.run.outcomes, "service_lost_s@shop": 15.75}
    shop = account("shop", 23.0, ("takeover", "<b>web</b>-1", 15.75), kind=AccountKind.SERVICE)
    accounts = (shop, *evidence.run.accounts)
    run = replace(evidence.run, services=services, outcomes=outcomes, accounts=accounts)
    return replace(evidence, run=run)


ALL = {
    "passed": passed,
    "failed": failed,
    "inconclusive": inconclusive,
    "aborted": aborted,
    "without_clients": without_clients,
    "crowded": crowded,
    "balanced": balanced,
    "violated": violated,
    "with_services": with_services,
}


def guest_outage(vm: str, from_s: float, to_s: float, cause: str = "host-dead") -> GuestOutage:
    return GuestOutage(vm, (OutageStep(from_s, DownCause(cause), "h1"),), to_s)


def account(name, from_s, *causes, kind=AccountKind.VM, share=1.0) -> OutageAccount:
    """Return an account with a phase for each (cause, subject, seconds), one after the other."""
    phases = []
    for cause, subject, seconds in causes:
        to_s = from_s + seconds
        wait = Wait(name, WaitCause(cause), subject, from_s, to_s, to_s)
        phases.append(Phase(wait=wait, from_s=from_s, to_s=to_s, lost_s=share * seconds))
        from_s = to_s
    return OutageAccount(kind, name, tuple(phases))


def restart_account(number: int) -> OutageAccount:
    failover = recovery(number)
    boot = ("guest-boot", failover.vm, failover.lasted_s - 10.0)
    return account(failover.vm, failover.began_s, ("fencing", "cna-03", 10.0), boot)


def passed_seed(seed: int, **outcomes: float) -> SeedOutcome:
    verdict = Verdict(Judgement.PASS, "All held.", ())
    return SeedOutcome(seed, verdict, outcomes, "", Answer(verdict.judgement, verdict.why))


def recovery(number: int) -> ObservedFailover:
    """Return the ``number``-th failover to end; later ones wait for longer."""
    lengths_s = (4.2, 5.8, 0.25 * number, 0.1, 0.4, 11.0 + number % 3)
    return ObservedFailover(
        vm=f"web-{number + 1:02d}",
        from_host="cna-03",
        to_host=f"cna-0{4 + number % 5}",
        cause="host lost",
        began_s=STRUCK_S - 0.3,
        phases=tuple(zip(PHASES, lengths_s, strict=True)),
        outcome="running",
        has_recovered=True,
    )


def client(number: int, *, missed: bool) -> ClientResult:
    """Return a client of one VM, which was unavailable for a time if ``missed``."""
    gap = (STRUCK_S - 0.5 + number % 7 / 10, 42.0 + number % 9)
    return ClientResult(
        name=f"shop-{number + 1:02d}",
        vm=f"web-{number + 1:02d}",
        requests=120,
        answered=97 if missed else 120,
        longest_gap_s=gap[1] - gap[0] if missed else 1.0,
        gaps=(gap,) if missed else (),
        latencies=tuple(
            (at_s + number / 20, 0.003 * (1 + number * at_s % 5) + (0.4 if at_s == 43 else 0.0))
            for at_s in range(0, 120)
            if not (missed and gap[0] < at_s < gap[1])
        ),
        lost=1 if missed else 0,
        lost_durable=0,
    )


def _look(at_s: float) -> Measurement:
    away = STRUCK_S + 3 <= at_s < 43
    values = {
        "vms_running_share": 0.875 if away else 1.0,
        "hosts_normal": 7.0 if STRUCK_S + 3 <= at_s < 84 else 8.0,
        "answered_share": 0.875 if STRUCK_S < at_s < 43 else 1.0,
        "latency_p95_s": 0.02 if 43 <= at_s < 50 else 0.005 + 0.001 * (at_s % 2),
        "vrm_up": 1.0,
    }
    if 30 <= at_s < 33:
        del values["latency_p95_s"]
    return Measurement(at_s, values)
