"""Datacenter with a distributed switch: web servers with clients, and a database."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise

from fusion.networks.gateway import GATEWAY, gateway_group, gateway_uplink
from fusion.networks.switching.config import (
    DistributedSwitch,
    HostSwitch,
    NetworkConfig,
    PortGroup,
    Protocol,
    SecurityGroup,
    SecurityRule,
    Subnet,
    Uplink,
    Wiring,
)
from fusion.settings.traffic import RequestSpec, Traffic
from fusion.spec import ClientSpec, Datacenter, Vnic
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.trial import stored_datacenter

SWITCH = "production"

PORT_GROUPS = {
    "default": PortGroup("default", SWITCH, vlans="0"),
    "web": PortGroup("web", SWITCH, subnet="web"),
    "db": PortGroup("db", SWITCH, vlans="20"),
    GATEWAY: gateway_group(SWITCH),
}
SUBNETS = {"web": Subnet("web", 10, "10.0.10.0/24", "10.0.10.1")}
SECURITY = {"web": SecurityGroup("web", (SecurityRule(protocol=Protocol.TCP, ports="80"),))}


def switched(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a distributed switch over all its hosts."""
    hosts = [HostSwitch(host.name, SWITCH, (Uplink("eth0", "core"),)) for host in datacenter.hosts]
    return replace(
        datacenter,
        network=NetworkConfig(
            switches={SWITCH: DistributedSwitch(SWITCH)},
            port_groups=PORT_GROUPS,
            subnets=SUBNETS,
            security_groups=SECURITY,
            wiring=Wiring(("core",), hosts=(*hosts, gateway_uplink(SWITCH, "core"))),
            router=GATEWAY,
        ),
    )


def web_datacenter(hosts: int = 3) -> Datacenter:
    """Return two web servers with a client each, a database, and a VM without network cards."""
    web = Vnic("", port_group="web", security_groups=("web",))
    vms = [
        *(replace(disk_vm(name), vnics=(web,)) for name in ("web-1", "web-2")),
        replace(disk_vm("db"), vnics=(Vnic("", port_group="db"),)),
        disk_vm("plain"),
    ]
    clients = [
        ClientSpec(f"client-{vm.name}", vm.name, every_s=0.2, time_limit_s=0.5) for vm in vms
    ]
    return replace(switched(stored(vms, hosts=hosts)), clients=tuple(clients))


def switched_trial() -> Datacenter:
    """Return ``stored_datacenter`` with a distributed switch; a third of its VMs are web servers,
    and a third have no network card.
    """
    plain = stored_datacenter()
    cards = (
        (Vnic("", port_group="web", security_groups=("web",)),),
        (Vnic("", port_group="db"),),
        (),
    )
    vms = [
        replace(planned, spec=replace(planned.spec, vnics=cards[k % 3]))
        for k, planned in enumerate(plain.vms)
    ]
    return switched(replace(plain, vms=tuple(vms)))


def busy_trial() -> Datacenter:
    """Return ``switched_trial`` whose VMs send each other requests, most of which are not allowed:
    between web servers and databases there is no router.
    """
    plain = switched_trial()
    names = [planned.spec.name for planned in plain.vms]
    requests = [
        RequestSpec("all", sender, receiver, port, every_s=2.0)
        for sender, receiver in pairwise([*names, names[0]])
        for port in (80, 5432)
    ]
    return replace(plain, traffic=Traffic(tuple(requests)))
