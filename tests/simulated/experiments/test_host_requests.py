"""Experiments in which an operator adds hosts, and takes others out of use."""

from __future__ import annotations

from dataclasses import replace

from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.commands import with_command
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from fusion.chaos.experiment.evidence import Judgement
from fusion.chaos.experiment.spec import ExperimentStep, Selector
from tests.simulated.experiments.test_chaos_experiments import ALL_RUN, NOTHING, small


def with_a_spare_host(*orders: ExperimentStep) -> Loaded:
    """Return an experiment whose third host is off at the launch, and boots in 10 s."""
    loaded = small(orders=orders, hypotheses=(ALL_RUN,))
    *others, last = loaded.datacenter.hosts
    hosts = (*others, replace(last, start=False, boot_s=10.0))
    return replace(loaded, datacenter=replace(loaded.datacenter, hosts=hosts))


def test_a_host_is_added_and_others_are_emptied() -> None:
    evidence = carry_out(
        with_a_spare_host(
            with_command(ExperimentStep(2.0, "power_on", hosts=Selector(("cna-03",)))),
            with_command(ExperimentStep(15.0, "enter_maintenance", hosts=Selector(("cna-01",)))),
            with_command(ExperimentStep(25.0, "exit_maintenance", hosts=Selector(("cna-01",)))),
            with_command(ExperimentStep(30.0, "power_off", hosts=Selector(("cna-02",)))),
        ),
        control=NOTHING,
    )
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict
    run = evidence.run
    assert [(each.action, each.host, each.refused) for each in run.orders] == [
        ("power_on", "cna-03", ""),
        ("enter_maintenance", "cna-01", ""),
        ("exit_maintenance", "cna-01", ""),
        ("power_off", "cna-02", ""),
    ]
    normal = [look.values["hosts_normal"] for look in run.samples]  # one each second
    assert [normal[at_s] for at_s in (1, 11, 14, 24, 29, 45)] == [2, 2, 3, 2, 3, 2]
    assert all(look.values["hosts_faulty"] <= 1.0 for look in run.samples)  # while it boots
    assert {each.source for each in run.migrations} == {"cna-01", "cna-02"}


def test_a_refused_request_about_a_host_is_reported() -> None:
    order = with_command(ExperimentStep(2.0, "power_on", hosts=Selector(("cna-01",))))
    evidence = carry_out(with_a_spare_host(order), control=NOTHING)
    assert evidence.verdict.judgement is Judgement.INCONCLUSIVE
    assert evidence.verdict.why.startswith(
        "The operation 'power on cna-01' was refused: host cna-01"
    )
