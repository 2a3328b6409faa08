"""Every command that changes a running datacenter, with its operation."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from cluster.api.operations import (
    alarms,
    arrays,
    balancing,
    clones,
    datastores,
    firewalls,
    guest_clusters,
    hosts,
    migrations,
    mirrors,
    networks,
    pairs,
    port_groups,
    rolling,
    tasks,
    vm_settings,
    vm_snapshots,
    vms,
    volume_limits,
    volumes,
)
from cluster.api.operations import fault_tolerance as ft
from cluster.api.operations import network_topology as topology
from cluster.api.operations import placement_rules as rules
from cluster.api.orders import composed
from cluster.api.orders.command import Command
from fusion.chaos.faults.kinds import PartyRole

_BUILDS_NEW_VM = {"settings": vm_settings.NewVmSettings}
_PAIR = partial(ft.pair_settings, interval="50ms", timeout="500ms")
_CLONES = {"clones": clones.clone_settings}
_SPACE = {"space": partial(datastores.space_of, devices=(), size=None)}
_STORE = {"datastore": "name"}
_FROM = {"from": "source"}
_ALL = {"all": "everything"}
_RULE = {"rule": "rules"}
_ADD, _SET = {"replace": False}, {"replace": True}
#: Not the user of this process, so that a record is repeated alike for everybody.
_OPERATOR = {"by": "operator"}

COMMANDS: Mapping[str, Command] = {
    "vm create": Command(composed.create_vm, "name", _BUILDS_NEW_VM, makes=PartyRole.VM),
    "vm start": Command(vms.start_vm, "VM"),
    "vm stop": Command(vms.stop_vm, "VM"),
    "vm reboot": Command(vms.reboot_vm, "VM"),
    "vm pause": Command(vms.pause_vm, "VM"),
    "vm resume": Command(vms.resume_vm, "VM"),
    "vm hibernate": Command(vms.hibernate_vm, "VM"),
    "vm wake": Command(vms.wake_vm, "VM"),
    "vm delete": Command(vms.delete_vm, "VM"),
    "vm set": Command(composed.set_vm, "VM", {"settings": vm_settings.ChangedVmSettings}),
    "vm attach": Command(composed.attach, "VM"),
    "vm detach": Command(composed.detach, "VM"),
    "vm migrate": Command(
        migrations.migrate_vm,
        "VM",
        {"settings": migrations.migration_settings},
        fixed={"together": ()},
    ),
    "vm clone": Command(
        clones.clone_vm, "VM name", _CLONES, {"from-snapshot": "snapshot"}, makes=PartyRole.VM
    ),
    "vm protect": Command(ft.protect_vm, "VM", {"settings": _PAIR}),
    "vm unprotect": Command(ft.unprotect_vm, "VM"),
    "ft switch": Command(ft.switch_vm, "VM"),
    "vm snapshot create": Command(vm_snapshots.create_snapshot, "VM name"),
    "vm snapshot restore": Command(vm_snapshots.restore_snapshot, "VM name"),
    "vm snapshot delete": Command(vm_snapshots.delete_snapshot, "VM name"),
    "template create": Command(clones.create_template, "template", renamed=_FROM),
    "template update": Command(clones.update_template, "template", renamed=_FROM),
    "template deploy": Command(
        clones.deploy_template, "template name", _CLONES, makes=PartyRole.VM
    ),
    "template delete": Command(clones.delete_template, "template"),
    "host add": Command(hosts.add, "name", makes=PartyRole.HOST),
    "host remove": Command(hosts.remove, "HOST"),
    "host on": Command(hosts.power_on, "HOST"),
    "host off": Command(hosts.power_off, "HOST", fixed={"reboot": False}),
    "host reboot": Command(hosts.power_off, "HOST", fixed={"reboot": True}),
    "host maintenance enter": Command(
        hosts.enter_maintenance,
        "HOST",
        {"shut_down": composed.shuts_vms_down},
        fixed={"migrate": True, "force": False},
    ),
    "host maintenance exit": Command(
        hosts.exit_maintenance, "HOST", renamed={"return": "bring_back"}
    ),
    # Its hosts are no targets: all belong to one order, and the VRM resolves their patterns.
    "host maintenance roll": Command(rolling.roll_hosts, "hosts", renamed={"return": "bring_back"}),
    "datastore create": Command(
        datastores.create_datastore,
        "name",
        _SPACE,
        {"device": "devices"},
        makes=PartyRole.DATASTORE,
    ),
    "datastore expand": Command(
        datastores.expand_datastore, "DATASTORE", _SPACE, {**_STORE, "device": "devices"}
    ),
    "datastore evacuate": Command(datastores.evacuate_datastore, "DATASTORE", renamed=_STORE),
    "datastore reopen": Command(datastores.reopen_datastore, "DATASTORE", renamed=_STORE),
    "datastore delete": Command(datastores.delete_datastore, "DATASTORE", renamed=_STORE),
    "volume create": Command(composed.create_volume, "words", renamed=_FROM),
    "volume attach": Command(volumes.attach_volume, "volume vm"),
    "volume detach": Command(volumes.detach_volume, "volume vm"),
    "volume resize": Command(
        volumes.resize_volume, "volume size", {"size_bytes": composed.volume_size}
    ),
    "volume limit": Command(
        volume_limits.limit_volume, "volume", {"limits": volume_limits.volume_limits}
    ),
    "volume load": Command(
        volume_limits.load_volume, "volume", {"load": volume_limits.volume_load}
    ),
    "volume copy": Command(volumes.copy_volume, "source volume"),
    "volume migrate": Command(volumes.migrate_volume, "volume datastore"),
    "volume delete": Command(volumes.delete_volume, "volume"),
    "volume reservation": Command(
        composed.change_reservation, "volume command vm", renamed={"type": "kind"}
    ),
    "volume snapshot create": Command(volumes.create_volume_snapshot, "volume name"),
    "volume snapshot delete": Command(volumes.delete_volume_snapshot, "volume name"),
    "drs run": Command(balancing.run, "cluster"),
    "drs apply": Command(composed.apply_recommendations, "numbers", renamed={"all": "every"}),
    "drs set": Command(balancing.configure, "cluster"),
    "drs rule add": Command(rules.add_rule, "name"),
    "drs rule remove": Command(rules.remove_rule, "name"),
    "drs rule enable": Command(rules.enable_rule, "name", fixed={"enabled": True}),
    "drs rule disable": Command(rules.enable_rule, "name", fixed={"enabled": False}),
    "net port set": Command(networks.set_port, "name"),
    "net port up": Command(networks.switch_port, "name", fixed={"up": True}),
    "net port down": Command(networks.switch_port, "name", fixed={"up": False}),
    "net port-group add": Command(port_groups.add_port_group, "name"),
    "net port-group set": Command(
        port_groups.set_port_group, "name", {"up": composed.port_group_state}
    ),
    "net port-group remove": Command(port_groups.remove_port_group, "name"),
    "net security-group add": Command(port_groups.put_security_group, "name", {}, _RULE, _ADD),
    "net security-group set": Command(port_groups.put_security_group, "name", {}, _RULE, _SET),
    "net security-group remove": Command(port_groups.remove_security_group, "name"),
    "net subnet add": Command(topology.put_subnet, "name", fixed=_ADD),
    "net subnet set": Command(topology.put_subnet, "name", fixed=_SET),
    "net subnet remove": Command(topology.remove_subnet, "name"),
    "net switch add": Command(topology.put_switch, "name", fixed=_ADD),
    "net switch set": Command(topology.put_switch, "name", fixed=_SET),
    "net switch remove": Command(topology.remove_switch, "name"),
    "net mirror add": Command(mirrors.add_mirror, "sources"),
    "net mirror remove": Command(mirrors.remove_mirror, "name"),
    "net firewall add": Command(firewalls.add_rule, "host rule"),
    "net firewall remove": Command(firewalls.remove_rule, "host number"),
    "alarm acknowledge": Command(alarms.acknowledge_alarms, "serials", {}, _ALL, _OPERATOR),
    "alarm clear": Command(alarms.clear_alarms, "serials", {}, _ALL, _OPERATOR),
    "alarm threshold": Command(composed.set_threshold, "alarm"),
    "task cancel": Command(tasks.cancel_task, "task", renamed={"task": "task_id"}),
    "guest-cluster switch": Command(guest_clusters.switch_guest_cluster, "name"),
    "vrm switch": Command(pairs.switch_vrm),
    "array switch": Command(arrays.switch_array, "name"),
    "site pair": Command(composed.pair_sites, "first second"),
    "site unpair": Command(composed.unpair_sites),
    "site protect": Command(composed.protect_group, makes=PartyRole.SITE_GROUP),
    "site test": Command(composed.try_recovery, "GROUP"),
    "site fail-over": Command(composed.fail_over, "GROUP"),
    "site fail-back": Command(composed.fail_back, "GROUP"),
    "site discard": Command(composed.discard_changes, "GROUP"),
    "site unprotect": Command(composed.unprotect_group, "GROUP"),
}

_FILE = "it needs a local file, so a recorded run couldn't replay it"
_FAULT = "specify it as a fault"

#: Commands that change something and are no orders, with the reason.
LEFT_OUT = {
    "vm export": _FILE,
    "vm import": _FILE,
    "net capture": _FILE,
    **dict.fromkeys(
        ("exec", "vm exec"), "commands can only be run in a VM from a terminal or the library"
    ),
    "host crash": f"{_FAULT} of kind host_crash",
    "chaos inject": _FAULT,
    "chaos heal": "give the fault a duration",
}

#: Single words that experiment files and branches have for the most usual orders.
SHORT = {
    **{word: f"vm {word}" for word in ("migrate", "start", "stop", "reboot", "delete")},
    **{word: f"vm {word}" for word in ("pause", "resume", "hibernate", "wake")},
    "power_on": "host on",
    "power_off": "host off --migrate",
    "enter_maintenance": "host maintenance enter",
    "exit_maintenance": "host maintenance exit",
    "expand": "datastore expand",
    "evacuate": "datastore evacuate",
}
