"""Starters and steps of restart plans."""

import json
import math
from dataclasses import replace

import pytest

from cluster.files.datacenter import load
from fusion.health.accounts.causes import WaitCause
from fusion.policy.availability.restart_plan import (
    Starter,
    Stop,
    restart_plans,
    stops_with_host,
    vms_with_ha,
    why_no_ha,
)
from tests.support.availability.cold_starts import ONBOOT, estate, vm

HA, HOST, OPERATOR = Starter.HA, Starter.HOST, Starter.OPERATOR
CONDITIONAL = {"cluster": {"shutdown_policy": "conditional"}}
RUNS_VRM = {"vrm": {"vms": ["app"]}}
NO_HA = {"ha": False}


@pytest.fixture
def site_with(tmp_path):
    def site_with(of_vm, platform="none", **of_file):
        file = tmp_path / "lab.yaml"
        file.write_text(json.dumps(estate(platform, vm("app", **of_vm), **of_file)))
        return load(str(file))

    return site_with


@pytest.mark.parametrize(
    ("of_vm", "of_file", "starters"),
    [
        ({}, {}, (HA, OPERATOR, OPERATOR, OPERATOR)),
        ({}, CONDITIONAL, (HA, HOST, HA, OPERATOR)),
        ({}, {"cluster": NO_HA}, (OPERATOR, OPERATOR, OPERATOR, OPERATOR)),
        (NO_HA, CONDITIONAL, (OPERATOR, OPERATOR, OPERATOR, OPERATOR)),
        (ONBOOT, CONDITIONAL, (HOST, HOST, HOST, HOST)),
        ({"autostart": True}, {}, (HA, HOST, HOST, HOST)),
        ({"autostart": True}, CONDITIONAL, (HA, HOST, HA, HOST)),
        ({"belongs_to_host": True}, CONDITIONAL, (HOST, HOST, HOST, HOST)),
        (NO_HA, RUNS_VRM, (HOST, HOST, HOST, HOST)),
        ({}, RUNS_VRM, (HA, HOST, HOST, HOST)),
    ],
)
def test_the_starter_depends_on_the_stop(site_with, of_vm, of_file, starters):
    failure, reboot, power_off, maintenance = starters
    site = site_with(of_vm, **of_file)
    assert {stop: restart_plans(site, stop)["app"].starter for stop in Stop} == {
        Stop.FAILURE: failure,
        Stop.POWER_CUT: failure,
        Stop.HOST_REBOOT: reboot,
        Stop.HOST_POWER_OFF: power_off,
        Stop.MAINTENANCE: maintenance,
        Stop.ORDER: OPERATOR,
    }
    assert ("app" in vms_with_ha(site)) == (failure is HA)


@pytest.mark.parametrize(
    ("of_vm", "stop", "steps", "timeout_s"),
    [
        ({}, Stop.FAILURE, "fencing 125, queue 0, guest-boot 20", 60),
        (
            {},
            Stop.POWER_CUT,
            "host-boot 60, array-boot 90, fencing 125, queue 0, guest-boot 20",
            60,
        ),
        ({}, Stop.HOST_REBOOT, "host-boot 60, guest-boot 20", 60),
        (ONBOOT, Stop.FAILURE, "host-boot 60, guest-boot 20", 0),
        (
            ONBOOT | {"autostart_delay": 7},
            Stop.FAILURE,
            "host-boot 60, start-delay 7, guest-boot 20",
            0,
        ),
        ({"belongs_to_host": True}, Stop.FAILURE, "host-boot 60, guest-boot 20", math.inf),
    ],
)
def test_the_steps_have_the_times_of_their_keys(site_with, of_vm, stop, steps, timeout_s):
    plan = restart_plans(site_with(of_vm, "proxmox", array_boot=90), stop)["app"]
    assert ", ".join(f"{step.cause} {step.lasts_s:g}" for step in plan.steps) == steps
    assert plan.timeout_s == timeout_s
    assert plan.lasts_s() - plan.lasts_s(without=[WaitCause.GUEST_BOOT]) == plan.boot_s == 20


@pytest.mark.parametrize(("priority", "queue_s"), [("high", 0), ("medium", 600)])
def test_a_restart_in_steps_may_wait_for_higher_priorities(site_with, priority, queue_s):
    site = site_with({"restart_priority": priority}, cluster={"restart_in_steps": True})
    assert restart_plans(site)["app"].start[0].lasts_s == queue_s


def test_the_reason_without_ha_names_its_key(site_with):
    site = site_with({})
    spec, cluster = site.vms[0].spec, site.clusters[0]
    assert why_no_ha(spec, cluster) is None
    assert why_no_ha(replace(spec, ha=False), cluster).key == "vms.ha"
    assert why_no_ha(replace(spec, ha=False), replace(cluster, ha=False)).key == "clusters.ha"
    assert why_no_ha(replace(spec, volumes=()), cluster).key == "vms.volumes"


@pytest.mark.parametrize(
    ("of_vm", "of_file", "stops"),
    [
        ({"belongs_to_host": True}, {}, True),
        ({"pinned_to": "h1"}, RUNS_VRM, True),
        ({"pinned_to": "h1"}, {}, False),
        ({}, RUNS_VRM, False),
    ],
)
def test_only_bound_vms_stop_with_their_host(site_with, of_vm, of_file, stops):
    site = site_with(of_vm, **of_file)
    assert stops_with_host(site.vms[0].spec, site.manager) == stops
