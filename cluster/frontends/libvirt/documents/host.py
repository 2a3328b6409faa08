"""XML of a host, and of what its guests can have."""

from __future__ import annotations

from xml.etree.ElementTree import Element

from cluster.frontends.libvirt.documents.elements import add, written
from cluster.frontends.libvirt.documents.guests import ARCHITECTURE, EMULATOR, MACHINE_TYPE
from cluster.frontends.libvirt.machines import Host
from cluster.frontends.libvirt.topology import cpus_of_nodes, topology
from cluster.frontends.libvirt.uuids import uuid_named, uuid_text


def capabilities(host: Host) -> str:
    root = Element("capabilities")
    element = add(root, "host")
    add(element, "uuid", uuid_text(uuid_named(f"{host.datacenter}/{host.name}")))
    processor = add(element, "cpu")
    add(processor, "arch", ARCHITECTURE)
    add(processor, "model", "Skylake-Server-IBRS")
    _, sockets, cores, threads = topology(host)
    add(processor, "topology", sockets=sockets, dies=1, cores=cores, threads=threads)
    add(add(element, "migration_features"), "live")
    cells = add(add(element, "topology"), "cells", num=host.nodes)
    for node, cpus in enumerate(cpus_of_nodes(host)):
        _add_cell(cells, host, node, cpus)
    guest = add(root, "guest")
    add(guest, "os_type", "hvm")
    arch = add(guest, "arch", name=ARCHITECTURE)
    add(arch, "wordsize", 64)
    add(arch, "emulator", EMULATOR)
    add(arch, "machine", MACHINE_TYPE, maxCpus=255)
    add(arch, "machine", "pc", canonical=MACHINE_TYPE, maxCpus=255)
    add(arch, "domain", type="kvm")
    guest_features = add(guest, "features")
    add(guest_features, "acpi", default="on", toggle="yes")
    add(guest_features, "apic", default="on", toggle="no")
    return written(root)


def _add_cell(cells: Element, host: Host, node: int, cpus: range) -> None:
    cell = add(cells, "cell", id=node)
    add(cell, "memory", host.memory_kib // host.nodes, unit="KiB")
    processors = add(cell, "cpus", num=len(cpus))
    for cpu in cpus:
        core = cpu // host.threads
        first = core * host.threads
        siblings = f"{first}-{first + host.threads - 1}" if host.threads > 1 else first
        socket = core * host.sockets // host.cores
        add(processors, "cpu", id=cpu, socket_id=socket, die_id=0, core_id=core, siblings=siblings)


def domain_capabilities() -> str:
    root = Element("domainCapabilities")
    add(root, "path", EMULATOR)
    add(root, "domain", "kvm")
    add(root, "machine", MACHINE_TYPE)
    add(root, "arch", ARCHITECTURE)
    add(root, "vcpu", max=255)
    return written(root)
