"""Mirrors, as operators change them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.networks.configuration import MIRROR, NetworkConfiguration
from cluster.roles.vrm.networks.ports import Ports
from cluster.roles.vrm.networks.refusals import check_existence, refuse
from cluster.roles.vrm.tasks.events import Severity, active_objects
from fusion.errors import InvalidInput
from fusion.networks.checks import name_violations
from fusion.networks.switching.config import Mirror, NetworkConfig, ToPort, ToVlan
from fusion.networks.switching.mirror_checks import mirror_violations, vlan_violations, why_missing
from fusion.networks.switching.ports import Port, PortTable

#: Kind of events about mirrors that copy only some frames, or all again.
INCOMPLETE = "mirror.incomplete"


class Mirrors:
    """Copies of the frames of ports. Methods raise ``InvalidInput`` or ``NotFound`` before anything
    changes.
    """

    def __init__(self, core: Core, configuration: NetworkConfiguration, ports: Ports) -> None:
        self._events = core.events
        self._configuration = configuration
        self._ports = ports
        #: Mirrors with an active alarm, also of an earlier run of the VRM.
        self._reported = active_objects(core.store, INCOMPLETE)

    def add(self, mirror: Mirror) -> Mirror:
        """Add a mirror, whose sources and destination can be named by their VMs.

        Without a name, it gets that of its first source.
        """
        config = self._configuration.config
        sources = [self._ports.find(name)[1] for name in mirror.sources]
        ports, to = {port.name: port for port in sources}, mirror.to
        if isinstance(to, ToPort):
            target = self._ports.find(to.port)[1]
            ports[target.name], to = target, ToPort(target.name)
        name = mirror.name or (_free_name(sources[0].name, config) if sources else "")
        mirror = replace(mirror, name=name, sources=tuple(port.name for port in sources), to=to)
        refuse(mirror_violations(mirror, config, PortTable(ports.values())))
        refuse(name_violations(name))
        check_existence("mirror", name, config.mirrors, replace=False)
        self._configuration.put(MIRROR, {name: mirror})
        return mirror

    def remove(self, name: str) -> Mirror:
        """Remove a mirror."""
        mirrors = self._configuration.config.mirrors
        check_existence("mirror", name, mirrors, replace=True)
        mirror = mirrors[name]
        self._configuration.put(MIRROR, {name: None})
        return mirror

    def problem(self, mirror: Mirror) -> str:
        """Return why ``mirror`` does not copy all frames now; empty if it does."""
        ports = (*mirror.sources, *([mirror.to.port] if isinstance(mirror.to, ToPort) else []))
        return why_missing(mirror, {name: self._ports.host_of(name) for name in ports})

    def report(self) -> None:
        """Emit an event for each mirror whose VMs have been separated, or are together again."""
        mirrors = self._configuration.config.mirrors
        problems = {name: self.problem(mirror) for name, mirror in mirrors.items()}
        for name, problem in problems.items():
            if problem and name not in self._reported:
                text = f"mirror {name} is not copying all frames: {problem}"
                self._events.emit(Severity.WARNING, INCOMPLETE, text, about=name)
                self._reported[name] = None
        for name in [name for name in self._reported if not problems.get(name)]:
            done = "is copying all frames again" if name in mirrors else "was removed"
            self._events.emit(Severity.INFO, INCOMPLETE, f"mirror {name} {done}", about=name)
            del self._reported[name]

    def check(self, config: NetworkConfig, changed: Iterable[Port] = ()) -> None:
        """Raise ``InvalidInput`` if ``config`` or ``changed`` ports would mix copies with other
        frames.
        """
        of_vlan = [mirror for mirror in config.mirrors.values() if isinstance(mirror.to, ToVlan)]
        new = {port.name: port for port in changed} if of_vlan else {}
        for mirror in of_vlan:
            assert isinstance(mirror.to, ToVlan)
            found = [new.get(name) or self._ports.get(name) for name in mirror.sources]
            sources = [port for port in found if port is not None]
            for fault in vlan_violations(mirror.to.vlan, sources, config):
                raise InvalidInput(
                    f"vlan: mirror {mirror.name} copies to VLAN {mirror.to.vlan}, and "
                    f"{fault.sentence}"
                )


def _free_name(wanted: str, config: NetworkConfig) -> str:
    name, number = wanted, 1
    while name in config.mirrors:
        number += 1
        name = f"{wanted}-{number}"
    return name
