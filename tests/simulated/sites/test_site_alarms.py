"""Alarms of lost VMs, after the other site has taken their group over."""

import pytest

from tests.support.paired_sites import group, paired_sites, running


@pytest.mark.parametrize("is_stopped", [False, True])
def test_the_alarm_of_a_lost_vm_ends_only_if_the_other_site_starts_it(is_stopped):
    def alarms():
        return {it["name"] for it in paris.alarms.to_dicts() if it["vm"] == "web-1"}

    with paired_sites() as (paris, lyon):
        vm = paris.vms["web-1"]
        paris.fault("host_crash", vm.host, duration=1.0)
        paris.wait_until(lambda: "vm.halted" in alarms())
        if is_stopped:
            vm.stop(wait=False)
        group(paris).fail_over()
        paris.run(20.0)
        assert ("web-1" in running(lyon), "vm.halted" in alarms()) == (not is_stopped, is_stopped)
