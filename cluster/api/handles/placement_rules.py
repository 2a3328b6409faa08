"""Rules for the hosts of VMs."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.handles.clusters import Cluster
from cluster.api.handles.handle import Collection, Handle
from cluster.api.handles.hosts import Host
from cluster.api.handles.names import optional_name, plain_names
from cluster.api.handles.vms import Vm
from cluster.api.operations import placement_rules as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.driver import Driver
from fusion.errors import InvalidInput
from fusion.settings.balancing import Across, RuleKind, Strength

__all__ = ["Across", "Rule", "RuleKind", "Rules", "Strength"]


class Rule(Handle):
    """A rule that keeps VMs together, apart, or on certain hosts."""

    cluster: str
    kind: RuleKind
    strength: Strength
    #: Names or patterns.
    vms: list[str]
    hosts: list[str]
    across: Across
    enabled: bool
    #: How VMs are currently violating it.
    broken: str | None

    def __init__(self, driver: Driver, row: Row) -> None:
        super().__init__(driver, row)
        self._cluster: str = row["cluster"]
        self._key = f"{self._cluster}/{self._name}"

    async def _read(self, connection: Connection) -> Row:
        found = await operations.list_rules(connection, self._cluster, self._name)
        return operations.rule_row(only(found, "rule", self._name))

    def enable(self) -> None:
        """Re-enable the rule."""
        self._driver.do(lambda it: operations.enable_rule(it, self._name, self._cluster))

    def disable(self) -> None:
        """Disable the rule until you re-enable it, for example during maintenance."""
        self._driver.do(
            lambda it: operations.enable_rule(it, self._name, self._cluster, enabled=False)
        )

    def remove(self) -> None:
        """Remove the rule."""
        self._driver.do(lambda it: operations.remove_rule(it, self._name, self._cluster))


class Rules(Collection[Rule]):
    """The rules of all clusters, by name. Use ``"CLUSTER/NAME"`` if a name is ambiguous."""

    _handle, _noun = Rule, "rule"
    _counted = "rule"

    async def _read(self, connection: Connection) -> list[Row]:
        return [operations.rule_row(each) for each in await operations.list_rules(connection)]

    async def _find(self, connection: Connection, name: str) -> Row:
        rules = await operations.list_rules(connection, only=name) if name else []
        found = [operations.rule_row(each) for each in rules]
        if len(found) > 1:
            keys = " or ".join(f"{row['cluster']}/{name}" for row in found)
            raise InvalidInput(f"several clusters have a rule named {name}; use {keys}")
        return found[0] if found else await super()._find(connection, name)

    def add(
        self,
        name: str,
        *,
        keep_together: Vm | str | Iterable[Vm | str] | None = None,
        keep_apart: Vm | str | Iterable[Vm | str] | None = None,
        vms: Vm | str | Iterable[Vm | str] | None = None,
        must_run_on: Host | str | Iterable[Host | str] | None = None,
        should_run_on: Host | str | Iterable[Host | str] | None = None,
        must_not_run_on: Host | str | Iterable[Host | str] | None = None,
        should_not_run_on: Host | str | Iterable[Host | str] | None = None,
        should: bool = False,
        across: Across | str = "hosts",
        cluster: Cluster | str | None = None,
    ) -> Rule:
        """Add a rule with one constraint: ``keep_together``, ``keep_apart``, or hosts for ``vms``.

        Patterns also match VMs and hosts that are created later. With ``should``, a keep-together
        or keep-apart rule gives way if no host satisfies it. ``across`` is ``hosts`` or ``racks``.
        """
        driver = self._driver
        values.text(name, "name")
        of_vms = {"keep_together": keep_together, "keep_apart": keep_apart, "vms": vms}
        of_hosts = {
            "must_run_on": must_run_on,
            "should_run_on": should_run_on,
            "must_not_run_on": must_not_run_on,
            "should_not_run_on": should_not_run_on,
        }
        names = {key: plain_names(driver, given, (Vm,), key) for key, given in of_vms.items()}
        names |= {key: plain_names(driver, given, (Host,), key) for key, given in of_hosts.items()}
        where = optional_name(driver, cluster, Cluster, "cluster")
        row = driver.do(
            lambda it: operations.add_rule(
                it, name, should=should, across=across, cluster=where, **names
            )
        )
        return Rule(driver, row)


COMMANDS: dict[str, str] = {
    "drs rule add": "Rules.add",
    "drs rule list": "Drs.rules",
    "drs rule remove": "Rule.remove",
    "drs rule enable": "Rule.enable",
    "drs rule disable": "Rule.disable",
}
