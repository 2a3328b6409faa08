"""Hosts on standby that VMs without room need: metrics and reports show why they are on."""

from __future__ import annotations

from prometheus_client import CollectorRegistry

from cluster.tools.chaos.results.balancing_outcomes import woken_hosts
from fusion.settings.balancing import Automation, PowerSettings
from fusion.spec import ClusterSpec
from tests.simulated.balancing.test_standby_hosts import BOOT_S, managed, put_on_standby
from tests.support.worlds.site import Site

#: No host is off for long enough for a plan of power management itself.
POWERED = ClusterSpec("production", power=PowerSettings(Automation.AUTOMATIC))


def switched_on(here: Site) -> float | None:
    role, registry = here.world.vrm, CollectorRegistry()
    assert role is not None
    for collector in role.collectors():
        registry.register(collector)
    here.wait(5.0)  # the next view
    labels = {"datacenter": "lab", "cluster": "production", "action": "power-on", "reason": "room"}
    return registry.get_sample_value("fusion_vrm_power_switches_total", labels)


def test_a_host_that_lost_vms_need_is_shown_with_its_reason() -> None:
    with managed(hosts=3, vms=6, cluster=POWERED) as (here, power):
        put_on_standby(here, power, "cna-01")
        assert switched_on(here) == 0
        here.world.kill_host("cna-02")
        here.until(lambda: any(woken_hosts(here.events(), 0.0, 1e6)), "a host to be requested")
        (woken,) = woken_hosts(here.events(), 0.0, 1e6)
        assert (woken.host, woken.outcome, woken.ended_s) == ("cna-01", "applied", 1e6)
        here.settle()
        (woken,) = woken_hosts(here.events(), 0.0, 1e6)
        assert (woken.reason, woken.outcome) == ("room", "done")
        assert "no active host has room" in woken.why
        assert BOOT_S <= woken.ended_s - woken.began_s < BOOT_S + 10.0
        assert switched_on(here) == 1
