"""Hosts that join the datacenter while it runs, and hosts that leave it."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, replace

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.runtime.log import Logger
from cluster.runtime.power import Power
from fusion.base.names import some_of
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import FusionError, Refused
from fusion.hosts.additions import completed
from fusion.hosts.changes import HostChange, changes_of
from fusion.hosts.states import HostState
from fusion.policy.rule_checks import rule_violations
from fusion.policy.rule_contradictions import contradictions
from fusion.policy.rules import sentence

log = Logger(__name__)


@dataclass(eq=False)
class HostMembership:
    """Changes the hosts of the inventory first, and then those of power control.

    The store has all changes. So a task that a restart has interrupted sends them again.
    """

    core: Core
    _: KW_ONLY
    power: Power
    rules: RuleStore
    admission: AdmissionControl

    async def check_possible(self) -> None:
        """Raise ``Refused`` if this datacenter cannot change its hosts."""
        await self.power.change_hosts(())

    def addition(self, wanted: HostChange) -> HostChange:
        """Return the change that adds a host. Raises ``FusionError`` if it is not possible."""
        return completed(self.core.inventory.datacenter, replace(wanted, removed=False))

    def check_removal(self, host: Host) -> None:
        """Raise ``Refused`` unless ``host`` is out of use, and nothing depends on it."""
        inventory, name = self.core.inventory, host.name
        cluster = inventory.cluster(host.spec.cluster)
        others = len(inventory.hosts_of(cluster.name)) - 1
        if not others:
            raise Refused(
                blocked_by(
                    ObstacleKind.NO_HOST,
                    f"{name} is the last host in cluster {cluster.name}; add another first",
                )
            )
        is_dead = host.state in (HostState.FAULTY, HostState.POWERED_OFF) and not host.standby
        if not (host.maintenance or is_dead):
            remedy = (
                f"take it out of service with 'fusion host maintenance enter {name}'"
                if host.reachable
                else "power it on and put it in maintenance"
                if host.standby
                else f"force it off with 'fusion host off {name} --force'"
            )
            raise Refused(f"host {name} is not in maintenance; {remedy}")
        if others < cluster.power.least_hosts:
            raise Refused(
                blocked_by(
                    ObstacleKind.SETTING,
                    f"power management keeps {cluster.power.least_hosts} hosts powered on in "
                    f"cluster {cluster.name}; lower that number first",
                )
            )
        for vm in inventory.own_vms.of(host):  # they are deleted with it
            self.core.hooks.check_deletable(vm)
        workloads = (vm for vm in inventory.vms.values() if not vm.spec.belongs_to_host)
        if pinned := [vm.name for vm in workloads if vm.spec.pinned_to == name]:
            raise Refused(
                blocked_by(
                    ObstacleKind.PINNED,
                    f"VMs are pinned to host {name} ({some_of(pinned)}); delete them first",
                )
            )
        if volumes := self.core.volumes.local_titles(name):
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"host {name} has volumes on its local datastores ({some_of(volumes)}); move "
                    "or delete them first",
                )
            )
        self._check_rules(host)
        if not self.admission.resync.over:
            raise Refused(
                f"host {name} can't be removed yet: the free capacity is unknown; try again once "
                "all hosts have reported to the VRM"
            )
        self.admission.check_without(host)

    def _check_rules(self, host: Host) -> None:
        """Raise ``Refused`` if a rule names ``host``, or could not be kept without it."""
        cluster = host.spec.cluster
        rules = [rule for _, rule in self.rules.all(cluster)]

        def faulty(without: Host | None) -> list[str]:
            members = self.rules.members(cluster, without)
            wrong = [rule.name for rule in rules if any(rule_violations(rule, members))]
            found = contradictions([rule for rule in rules if rule.enabled], members)
            return wrong + [rule.name for each in found for rule in each.rules]

        needing = set(faulty(host)) - set(faulty(None))
        for rule in rules:
            if rule.name in needing or host.name in rule.hosts:
                raise Refused(
                    blocked_by(
                        ObstacleKind.RULE,
                        f"host {host.name} is needed by {sentence(rule)}; remove that rule first",
                    )
                )

    def forget(self, host: Host) -> None:
        """Take ``host``, which has no power, out of the inventory."""
        inventory = self.core.inventory
        with self.core.store.transaction():
            inventory.host_states.set_maintenance(host, maintenance=False)
            inventory.host_states.set_endpoint(host, "", "", 0)
            inventory.host_figures.last_report_s[host.row] = -1.0
            self.core.evacuated.forget(host)
            self.core.reach.set_missed(host, ())
            inventory.change_hosts(HostChange(host.name, removed=True))

    async def send_changes(self) -> None:
        """Return when power control has all changes."""
        while True:
            try:
                await self.power.change_hosts(changes_of(self.core.inventory.datacenter))
            except FusionError as error:
                log.warning("power control didn't accept the hosts", reason=str(error))
                await self.core.clock.sleep(self.core.interval_s)
            else:
                return
