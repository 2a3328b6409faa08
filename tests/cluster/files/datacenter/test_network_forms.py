"""Networks in the forms in which people write them, which mean the same as the usual one."""

# Lines of the files are as long as those that people write.
# ruff: noqa: E501

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from fusion.errors import InvalidInput
from fusion.settings.vnics import VnicKind
from fusion.spec import Datacenter

USUAL = """
datacenter: dc
hosts:
  - {name: "cna-{}", count: 2, cores: 8, mhz: 2600, memory: 64GiB, nics: [{name: eth0, link: 10Gbit/s}, {name: eth1, link: 1Gbit/s}]}
networks:
  switches:
    - {name: production, vlans: "1-100,200", uplinks: [eth0], bonding: balanced}
    - {name: backup, uplinks: [eth1]}
  port_groups:
    - {name: web, subnet: office, bandwidth: {sent: {average: 100Mbit/s}, received: {average: 100Mbit/s}}}
    - {name: taps, trunk: "10-20,30,40", native: 10, switch: production, binding: dynamic}
    - {name: quiet, vlan: 50, arp_suppression: 2, ip_suppression: 10}
  subnets:
    - {name: office, vlan: 10, network: 10.0.10.0/24, gateway: 10.0.10.1, reserved: ["10.0.10.2-10.0.10.9", "10.0.10.20"]}
    - {name: closed, vlan: 20, network: 10.0.20.0/24, gateway: none}
  mirrors:
    - {name: m, sources: [web-1.0], to: {vlan: 99}, directions: [in, out]}
    - {name: n, sources: [web-2.0, web-1.0], to: {address: 192.0.2.9}, directions: [in]}
  firewalls:
    - {hosts: [cna-1, cna-2], rules: [{direction: in, planes: [storage, migration], peers: [cna-2, vrm], action: refuse}]}
security_groups:
  - {name: web, rules: [{protocol: tcp, ports: "80", peer: 192.0.2.7/32}, {protocol: udp}]}
vms:
  - {name: "web-{}", count: 2, vcpus: 1, mhz: 1000, memory: 1GiB, nics: [{port_group: web, security_groups: [web]}]}
  - {name: db, vcpus: 1, mhz: 1000, memory: 1GiB, nics: [{port_group: web, address: 10.0.10.50, kind: sr-iov}]}
"""

WRITTEN = """
datacenter: dc
hosts:
  - name: "cna-{}"
    count: 2
    cores: 8
    mhz: 2600
    memory: 64GiB
    nics: [{name: eth0, link: 10 GBIT/S}, {name: eth1, link: 1000 Mbit/s}]
networks:
  switches:
    - name: production
      vlans: 1 - 100, 200
      uplinks: eth0
      bonding: Balanced
    - name: backup
      uplinks: eth1
  port_groups:
    - name: web
      subnet: office
      bandwidth: 100 Mbit/s
    - name: taps
      trunk: [10-20, 30, 40]
      native: "10"
      switch: production
      binding: DYNAMIC
    - name: quiet
      vlan: 50
      arp_suppression: true
      ip_suppression: 10 kbit/s
  subnets:
    - name: office
      vlan: "10"
      network: 10.0.10.0/24
      gateway: 10.0.10.1/24
      reserved: 10.0.10.2 - 10.0.10.9, 10.0.10.20
    - name: closed
      vlan: 20
      network: 10.0.20.0/255.255.255.0
      gateway: None
  mirrors:
    - name: m
      sources: web-1
      to: 99
    - name: n
      sources: web-2, web-1.0
      to: 192.0.2.9
      directions: IN
  firewalls:
    hosts: cna-*
    rules:
      planes: Storage, migration
      peers: cna-2, vrm
security_groups:
  - name: web
    rules:
      - {protocol: TCP, ports: 80, peer: 192.0.2.7}
      - {protocol: UDP, peer: Any, action: Allow}
vms:
  - {name: "web-{}", count: 2, vcpus: 1, mhz: 1000, memory: 1GiB, nics: [{port_group: web, security_groups: web}]}
  - {name: db, vcpus: 1, mhz: 1000, memory: 1GiB, nics: [{port_group: web, address: 10.0.10.50/24, kind: SR-IOV}]}
"""


def loaded(folder: Path, text: str) -> Datacenter:
    path = folder / "dc.yaml"
    path.write_text(text, encoding="utf-8")
    return load(str(path))


def test_ordinary_forms_mean_the_same(tmp_path: Path) -> None:
    assert loaded(tmp_path, WRITTEN) == loaded(tmp_path, USUAL)


def test_vlans_in_braces_may_have_commas(tmp_path: Path) -> None:
    text = USUAL.replace('trunk: "10-20,30,40"', "trunk: 10-20, 30,40")
    assert loaded(tmp_path, text) == loaded(tmp_path, USUAL)


def test_network_cards_without_a_port_group_are_in_default(tmp_path: Path) -> None:
    text = """
datacenter: dc
hosts: [{name: cna, cores: 8, mhz: 2600, memory: 64GiB}]
security_groups: [{name: db}]
vms: [{name: db, vcpus: 1, mhz: 1000, memory: 1GiB, nics: [{security_groups: db}, {kind: sr-iov}]}]
"""
    (vm,) = loaded(tmp_path, text).vms
    first, second = vm.spec.vnics
    assert (first.network, first.port_group, first.security_groups) == ("", "", ("db",))
    assert second.kind is VnicKind.SR_IOV


def test_without_port_groups_a_network_card_needs_its_network(tmp_path: Path) -> None:
    text = """
datacenter: dc
hosts: [{name: cna, cores: 8, mhz: 2600, memory: 64GiB}]
vms: [{name: db, vcpus: 1, mhz: 1000, memory: 1GiB, nics: [{kind: sr-iov}]}]
"""
    with pytest.raises(InvalidInput, match=r"vms\[0\].nics\[0\].network: missing"):
        loaded(tmp_path, text)
