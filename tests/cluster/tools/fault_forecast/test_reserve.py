"""Forecasts for a cluster whose failover reserve is in use."""

from tests.support.platform_estates import running, simulate


def test_a_second_failure_is_forecast_although_admission_control_would_refuse_the_vms():
    vms = {f"vm-{n}": {"memory": "12GiB"} for n in range(1, 4)}
    vms |= {"vm-4": {"memory": "12GiB", "initial_host": "h1"}}
    with simulate("none", vms=vms, cluster={"admission": {"policy": "slots"}}) as dc:
        dc.fault("host_crash", "h3")
        dc.run("2m")
        assert len(running(dc)) == 4
        found = dc.forecast("host_crash", "h2")
    assert sorted((vm.vm, vm.restarts_on) for vm in found.vms) == [("vm-2", None), ("vm-3", None)]
