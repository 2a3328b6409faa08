"""Definitions as clients send them."""

from __future__ import annotations

from cluster.frontends.libvirt.machines import Pool, Volume

#: Datastore with the volumes that the definitions name.
POOL = Pool(
    "ds-01",
    bytes(16),
    "/fusion/ds-01",
    100,
    0,
    [Volume(name, f"/fusion/ds-01/vol-{name}", 10, 0) for name in ("system", "data", "a", "b")],
)

#: virt-install 4.1: --import --memory 2048 --vcpus 2 --disk ... --network network=default
VIRT_INSTALL = """<domain type="kvm">
  <name>new-01</name>
  <uuid>433c3d74-5a04-4324-8b02-f5962c8badf9</uuid>
  <metadata>
    <libosinfo:libosinfo xmlns:libosinfo="http://libosinfo.org/xmlns/libvirt/domain/1.0">
      <libosinfo:os id="http://debian.org/debian/12"/>
    </libosinfo:libosinfo>
  </metadata>
  <memory>2097152</memory>
  <currentMemory>2097152</currentMemory>
  <vcpu>2</vcpu>
  <os>
    <type arch="x86_64" machine="q35">hvm</type>
    <boot dev="hd"/>
  </os>
  <features>
    <acpi/>
    <apic/>
  </features>
  <cpu mode="host-passthrough"/>
  <clock offset="utc">
    <timer name="rtc" tickpolicy="catchup"/>
  </clock>
  <devices>
    <emulator>/usr/bin/qemu-system-x86_64</emulator>
    <disk type="file" device="disk">
      <driver name="qemu" type="raw"/>
      <source file="/fusion/ds-01/free"/>
      <target dev="vda" bus="virtio"/>
    </disk>
    <disk type="file" device="cdrom">
      <target dev="sda" bus="sata"/>
      <readonly/>
    </disk>
    <interface type="network">
      <source network="default"/>
      <mac address="52:54:00:6D:B3:60"/>
      <model type="virtio"/>
    </interface>
    <console type="pty"/>
  </devices>
</domain>
"""

#: terraform-provider-libvirt 0.8, for a VM with two volumes and two interfaces.
TERRAFORM = """<domain type="kvm">
  <name>db-01</name>
  <memory unit="MiB">512</memory>
  <vcpu>1</vcpu>
  <os><type>hvm</type></os>
  <features><pae></pae><acpi></acpi><apic></apic></features>
  <cpu></cpu>
  <devices>
    <disk type="volume" device="disk">
      <driver name="qemu" type="qcow2"></driver>
      <source pool="ds-01" volume="system"></source>
      <target dev="vda" bus="virtio"></target>
    </disk>
    <disk type="volume" device="disk">
      <source pool="ds-01" volume="data"></source>
      <target dev="vdb" bus="virtio"></target>
    </disk>
    <interface type="network"><source network="default"></source></interface>
    <interface type="bridge"><source bridge="backup"></source></interface>
    <channel type="unix"><target type="virtio" name="org.qemu.guest_agent.0"></target></channel>
    <rng model="virtio"><backend model="random">/dev/urandom</backend></rng>
  </devices>
</domain>
"""
