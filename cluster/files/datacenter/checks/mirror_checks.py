"""Rules for mirrors and host firewalls."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from cluster.files.datacenter.expansion.mirror_expansion import firewall_rules, mirror
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.schema import network_schema as shape
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.runtime.parties import ARBITER, GATEWAY, VRM
from fusion.networks.checks import unknown
from fusion.networks.switching.config import DEFAULT_GROUP, NetworkConfig
from fusion.networks.switching.host_firewall import firewall_violations
from fusion.networks.switching.mirror_checks import mirror_violations
from fusion.networks.switching.ports import Port, PortTable
from fusion.policy.rules import is_pattern, matches


def check_mirrors(
    file: DatacenterFile, config: NetworkConfig, vms: Sequence[VmPlan], mistakes: Mistakes
) -> None:
    """Add the mistakes in mirrors, given everything else in a correct ``config``."""
    written = file.networks.mirrors if file.networks else []
    ports = PortTable(_ports(vms) if written else ())
    for index, entry in enumerate(written):
        place = f"networks.mirrors[{index}]"
        _check_ambiguous(place, entry, ports, mistakes)
        given = [key for key in ("port", "vlan", "address") if getattr(entry.to, key) is not None]
        if len(given) != 1:
            mistakes.add(f"{place}.to", "specify exactly one destination: port, vlan or address")
            continue
        found = mirror(entry, file.vms)
        for violation in mirror_violations(found, config, ports):
            mistakes.add(f"{place}.{violation.field}", violation.sentence)
        config = replace(config, mirrors={**config.mirrors, found.name: found})


def _ports(vms: Sequence[VmPlan]) -> Iterator[Port]:
    """Yield the ports of all VMs, as far as mirrors depend on them."""
    for plan in vms:
        cards = [(nic.port_group, nic.address) for nic in plan.group.nics] or [(None, None)]
        for name in plan.names:
            for index, (group, address) in enumerate(cards):
                port = f"{name}.{index}"
                addresses = (address,) if address else ()
                yield Port(port, name, group or DEFAULT_GROUP, port, index, addresses)


def _check_ambiguous(place: str, entry: shape.Mirror, ports: PortTable, mistakes: Mistakes) -> None:
    """Add a mistake for each VM that stands for a port and has several."""
    named = [("to", entry.to.port or "")]
    named += [(f"sources[{index}]", name) for index, name in enumerate(entry.sources)]
    for key, name in named:
        of_vm = ports.of_vm(name) if name not in ports else ()
        if len(of_vm) > 1:
            names = ", ".join(of_vm)
            mistakes.add(f"{place}.{key}", f"VM {name} has several ports; specify one of {names}")


def check_firewalls(file: DatacenterFile, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    """Add the mistakes in the firewalls of hosts."""
    names = [name for plan in hosts for name in plan.names]
    arrays = [it.name for it in file.storage.arrays] + [it.name for it in file.storage.pools]
    parties = [VRM, ARBITER, GATEWAY, *arrays, *names]
    for index, entry in enumerate(file.networks.firewalls if file.networks else []):
        place = f"networks.firewalls[{index}]"
        for number, host in enumerate(entry.hosts):
            if is_pattern(host) and not any(matches((host,), name) for name in names):
                mistakes.add(
                    f"{place}.hosts[{number}]",
                    f"{host!r} doesn't match any host; check the pattern",
                )
            elif not is_pattern(host) and host not in names:
                violation = unknown("hosts", "host", host, names)
                mistakes.add(f"{place}.hosts[{number}]", violation.sentence)
        for violation in firewall_violations(firewall_rules(entry), parties):
            mistakes.add(f"{place}.{violation.field}", violation.sentence)
