"""Steps of a real restart that the model leaves out."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from fusion.chaos.experiment.limits.question import Question
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.words import format_span

#: Time that the election of a new HA master adds to a restart.
ELECTION_S = {"proxmox": 60.0, "vsphere": 17.0}

#: Pause of Proxmox VE after each guest that it starts at the boot of a node.
ONBOOT_GAP_S = 3.0


def lost_ha_master(question: Question) -> Iterator[str]:
    election_s = ELECTION_S.get(question.site.platform)
    if election_s is None or not question.limits_outage_length:
        return
    for account, spare_s in question.margins:
        restarts = [phase for phase in account.phases if phase.cause is WaitCause.FENCING]
        if restarts and spare_s < election_s and not account.is_open:
            host, more = restarts[0].wait.subject, format_span(election_s)
            yield f"If {host} is the HA master, restarts take up to {more} longer."
            return


def sequential_autostarts(question: Question) -> Iterator[str]:
    if question.site.platform != "proxmox" or not question.limits_outage_length:
        return
    run = question.run
    by_ha = {failover.vm for failover in run.recoveries if failover.to_host}
    with_autostart = {vm.spec.name for vm in question.site.vms if vm.spec.autostart} - by_ha
    boots = (wait for wait in run.waits if wait.cause is WaitCause.HOST_BOOT)
    host_of = {wait.vm: wait.subject for wait in boots if wait.vm in with_autostart}
    guests = Counter(host_of.values())
    asked = sorted({host for vm, host in host_of.items() if vm in question.vms})
    host = max(asked, key=guests.__getitem__, default="")
    later_s = ONBOOT_GAP_S * (guests[host] - 1)
    if later_s > 0 and question.could_fail_after(later_s):
        yield (
            f"In reality, {host} starts its {guests[host]} guests sequentially, the last one "
            f"{format_span(later_s)} later."
        )
