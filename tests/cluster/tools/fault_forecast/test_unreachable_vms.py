"""Forecasts for VMs that clients can't reach before the fault."""

from __future__ import annotations

from cluster import Datacenter
from tests.support.experiments.lab_experiments import CLIENT, LAB, WITH_PORT


def test_a_vm_that_is_already_unreachable_has_its_port_as_the_first_reason() -> None:
    file = LAB | WITH_PORT | CLIENT
    with Datacenter.simulate(file | {"vms": [file["vms"][0] | {"ha": False}]}) as dc:
        dc.fault("closed_port", "db")
        dc.run(20)
        [effect] = dc.forecast("host_crash", "h1").vms
    assert effect.why_down.startswith(
        "network fault affecting db (its port is closed); no HA for db"
    )
