"""A resume, or a restart of the VRM, during each kind of fault keeps figures and alarms right."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster import Datacenter
from fusion.chaos.faults.kinds import FaultKind, FaultMechanism, PartyRole
from tests.support.experiments.one_fault import BY_HAND, datacenter_for, start_fault

#: Datacenters with a second site cannot be saved.
KINDS = [kind for kind in BY_HAND if kind.spec.mechanism is not FaultMechanism.SITE]


def figures(dc: Datacenter, silent: PartyRole | None = None) -> dict[str, float]:
    """Return the figures that only grow, except those of a ``silent`` party."""
    found = {}
    if silent is not PartyRole.GATEWAY:
        keys = ("requests", "answered", "failed", "longest_gap_s")
        found |= {f"{it.name}.{key}": getattr(it, key) or 0 for it in dc.clients for key in keys}
    if silent is not PartyRole.VRM:
        found |= {"failovers": len(dc.failovers), "migrations": len(dc.migrations)}
    if silent is None:
        found["lost_s"] = dc.services["shop"].lost_s
    return found


def alarms(dc: Datacenter) -> list[str]:
    return [it.name for it in dc.alarms]


def wait_until_well(dc: Datacenter) -> None:
    dc.run(5)  # hosts report what happened meanwhile
    dc.wait_until(lambda: dc.status().health.summary == "All is well", timeout=60, every=2)


@pytest.mark.parametrize("kind", KINDS)
def test_no_figure_falls_and_no_alarm_outlasts_the_fault(kind: FaultKind, tmp_path: Path) -> None:
    silent = kind.spec.only_target
    with Datacenter.simulate(datacenter_for(kind)) as dc:
        dc.vms["web-2"].migrate()
        dc.run(2)
        fault = start_fault(dc, kind)
        dc.run(14.3)
        before = figures(dc, silent)
        dc.save_state(tmp_path / "state")
        if silent is not PartyRole.VRM:
            with dc.fault("vrm_crash"):
                fault.heal()
                dc.run(4)
            wait_until_well(dc)

    with Datacenter.simulate(tmp_path / "state") as dc:
        after = figures(dc)
        wait_until_well(dc)

    assert {key: (was, after[key]) for key, was in before.items() if after[key] < was} == {}


def test_a_restarted_vrm_keeps_the_alarm_of_a_datastore_that_is_still_full() -> None:
    source = datacenter_for(FaultKind.FULL_DATASTORE)
    other = {"name": "san-2", "datastores": [{"name": "silver", "capacity": "1TiB"}]}
    source["storage"]["arrays"].append(other)
    with Datacenter.simulate(source) as dc:
        dc.fault("full_datastore", "gold", percent=90)
        dc.wait_until(lambda: "datastore.space" in alarms(dc), timeout=10)
        (serial,) = (it.serial for it in dc.alarms if it.name == "datastore.space")
        with dc.fault("partition", "cna-*", peers="san-1"):  # only the other array is reported
            dc.fault("vrm_crash", duration=1)
            dc.run(10)
        dc.run(10)

        assert [it.serial for it in dc.alarms if it.name == "datastore.space"] == [serial]


def test_the_outage_of_a_stopped_vm_goes_on_after_a_resume(tmp_path: Path) -> None:
    with Datacenter.simulate(datacenter_for(FaultKind.HOST_CRASH)) as dc:
        dc.vms["web-1"].stop("force")
        dc.run(5)
        before = figures(dc)
        dc.save_state(tmp_path / "state")
    with pytest.warns(RuntimeWarning, match="services not responding"):
        dc = Datacenter.simulate(tmp_path / "state")
    with dc:
        dc.run(10)
        after = figures(dc)

        (account,) = (it for it in dc.status().accounts if it.name == "web-1")
        assert [phase.cause for phase in account.phases] == ["order"]
    assert after["client-web-1.failed"] >= before["client-web-1.failed"] + 9
    assert after["lost_s"] >= before["lost_s"] + 9
