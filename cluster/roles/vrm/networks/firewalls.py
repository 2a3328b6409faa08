"""Firewalls of hosts, as operators change them."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.networks.configuration import FIREWALL, NetworkConfiguration
from cluster.roles.vrm.networks.refusals import refuse
from fusion.base.host_names import HostNames
from fusion.errors import InvalidInput, NotFound
from fusion.networks.checks import unknown
from fusion.networks.switching.config import FirewallRule
from fusion.networks.switching.host_firewall import firewall_violations

Rules = tuple[FirewallRule, ...]


class Firewalls:
    """Rules for the connections of hosts with each other and with ``others``.

    Methods get names or patterns of hosts, and return the rules of all that have changed. They
    raise ``InvalidInput`` or ``NotFound`` before anything changes.
    """

    def __init__(
        self, configuration: NetworkConfiguration, inventory: Inventory, others: Sequence[str]
    ) -> None:
        self._configuration = configuration
        self._inventory = inventory
        self._others = others

    @property
    def _hosts(self) -> list[str]:
        return [host.name for host in self._inventory.present_hosts]

    def add(self, hosts: str, rule: FirewallRule, number: int = 0) -> dict[str, Rules]:
        """Add a rule with a ``number``, from 1; with 0, as the last one."""
        refuse(firewall_violations([rule], [*self._others, *self._hosts]))
        changed = {}
        for host, rules in self._found(hosts).items():
            if number > len(rules) + 1:
                raise InvalidInput(
                    f"number: host {host} has {len(rules)} rules, so the number must be "
                    f"{len(rules) + 1} or less"
                )
            place = number - 1 if number else len(rules)
            changed[host] = (*rules[:place], rule, *rules[place:])
        self._configuration.put(FIREWALL, changed)
        return changed

    def remove(self, hosts: str, number: int = 0) -> dict[str, Rules]:
        """Remove the rule with a ``number``, from 1; with 0, all of them."""
        found = self._found(hosts)
        with_rule = {host: rules for host, rules in found.items() if len(rules) >= max(number, 1)}
        if not with_rule:
            what = f"rule {number}" if number else "rules"
            raise NotFound(
                f"{hosts} has no firewall {what}; 'fusion net firewall list' shows all rules"
            )
        changed = {
            host: (*rules[: number - 1], *rules[number:]) if number else ()
            for host, rules in with_rule.items()
        }
        self._configuration.put(FIREWALL, changed)
        return changed

    def _found(self, hosts: str) -> dict[str, Rules]:
        """Return the rules of each host that ``hosts`` matches. Raises ``NotFound``."""
        firewalls = self._configuration.config.firewalls
        found = {host: firewalls.get(host, ()) for host in HostNames(self._hosts).select(hosts)}
        if not found:
            raise NotFound(unknown("host", "host", hosts, self._hosts).sentence)
        return found
