"""Outages of VMs that may be the storage controllers of a pool, which the model does not link."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.base.names import some_of
from fusion.chaos.experiment.limits.question import Question
from fusion.health.host_vms import is_part_of_host_failure

_INTERRUPTING = ("vm stop", "vm pause", "vm reboot")


def failed_controllers(question: Question) -> Iterator[str]:
    """Yield a remark on each pool in question whose hosts have lost VMs of their own."""
    if not (question.limits_downtime or question.limits_data_loss):
        return
    run, site = question.run, question.site
    of_hosts = {vm.spec.name: vm.spec.pinned_to for vm in site.vms if vm.spec.belongs_to_host}
    outages = (outage for outage in run.guest_outages if outage.vm in of_hosts)
    failed = {outage.vm for outage in outages if not is_part_of_host_failure(outage, of_hosts)}
    failed.update(
        it.vm for it in run.orders if it.vm in of_hosts and it.command.name in _INTERRUPTING
    )
    for pool in sorted(question.datastores & set(site.shared_pools)):
        vms = sorted(vm for vm in failed if of_hosts[vm] in site.pools[pool].hosts)
        if vms:
            yield (
                f"Pool {pool} doesn't depend on {some_of(vms)} here. To test losing a storage "
                "controller, cut off its host using partition with planes: storage."
            )
