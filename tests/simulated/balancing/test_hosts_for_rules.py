"""Hosts on standby that a "must" rule needs: for VMs that break it, that start, and after a
failure.
"""

from __future__ import annotations

import pytest

from cluster.rpc.balancing import rule_to_message
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import balancing_pb2_grpc, vrm_pb2
from fusion.settings.balancing import Automation, Rule, RuleKind
from fusion.spec import ClusterSpec
from tests.simulated.balancing.test_power_management import INTERVAL_S, quiet, recommended, standby
from tests.simulated.balancing.test_standby_hosts import BOOT_S, managed
from tests.simulated.balancing.test_standby_hosts import standby as on_standby
from tests.support.placement.balancing_world import Balanced, balanced
from tests.support.worlds.site import RUNNING, SUCCEEDED


def add(cluster: Balanced, rule: Rule) -> None:
    channel = cluster.place.channel
    request = pb.AddRuleRequest(rule=rule_to_message(rule, ""))
    cluster.ask(lambda: balancing_pb2_grpc.PlacementRulesStub(channel).AddRule(request))


def demanding(cluster: Balanced) -> Rule:
    """Add a rule that leaves a VM only hosts that are on standby, and return it."""
    cluster.place.wait(8 * INTERVAL_S)
    asleep = standby(cluster)
    assert len(asleep) >= 2
    rule = Rule("licence", RuleKind.HOSTS, ("vm-0",), tuple(asleep))
    add(cluster, rule)
    return rule


def test_a_host_is_switched_on_for_a_rule_and_the_next_one_if_it_fails() -> None:
    with balanced(quiet(busy=0.0)) as cluster:
        rule = demanding(cluster)
        cluster.place.until(lambda: recommended(cluster, "power-on"), "a host to be requested")
        (first,) = recommended(cluster, "power-on")
        assert first.why == f"power on host {first.host}: rule licence requires it"
        assert first.reason == "rule"
        cluster.place.wait(10.0)
        cluster.run()  # another plan while the host boots
        assert len(recommended(cluster, "power-on")) == 1
        assert f"vm-0 is waiting for host {first.host} to boot" in cluster.state().rules[0].why
        cluster.place.world.kill_host(first.host)
        cluster.place.until(lambda: cluster.hosts()["vm-0"] in rule.hosts, "the VM to move")
        _, second = recommended(cluster, "power-on")
        assert second.host == cluster.hosts()["vm-0"] != first.host
        cluster.place.wait(6 * INTERVAL_S)
        assert len(recommended(cluster, "power-on")) == 2
        assert cluster.hosts()["vm-0"] == second.host
        assert not cluster.state().rules
        cluster.place.settle()


def test_manual_power_management_recommends_the_host() -> None:
    with balanced(quiet(busy=0.0, automation=Automation.MANUAL)) as cluster:
        cluster.place.wait(5 * INTERVAL_S)
        cluster.apply()
        cluster.place.until(cluster.settled, "the hosts to be off")
        rule = demanding(cluster)
        cluster.place.wait(INTERVAL_S)
        (waiting,) = recommended(cluster, "power-on")
        assert (waiting.state, waiting.reason) == ("open", "rule")
        assert "to be powered on" in cluster.state().rules[0].why
        cluster.apply(waiting.number)
        cluster.place.until(lambda: cluster.hosts()["vm-0"] in rule.hosts, "the VM to move")


@pytest.mark.parametrize("cause", ["failure", "start"])
def test_a_vm_waits_for_the_host_that_its_rule_demands(cause: str) -> None:
    rule = Rule("licence", RuleKind.HOSTS, ("web-0",), ("cna-01", "cna-02"))
    with managed(vms=2, cluster=ClusterSpec("production", rules=(rule,))) as (here, power):
        stop = vrm_pb2.VmOrder(vm="web-0")
        if cause == "start":
            here.order(lambda: here.vrm.StopVm(stop))
            hosts = rule.hosts
        else:
            hosts = tuple({*rule.hosts} - {here.vms()["web-0"].host})
        for task in power.put_on_standby(here, *hosts):
            assert here.end(task).status == SUCCEEDED
        if cause == "start":
            here.order(lambda: here.vrm.StartVm(stop))
        else:
            here.world.kill_host(here.vms()["web-0"].host)
            here.wait(BOOT_S + 60.0)
        assert here.vms()["web-0"].state == RUNNING
        assert here.vms()["web-0"].host in hosts
        assert len(on_standby(here)) == len(hosts) - 1
        here.settle()
