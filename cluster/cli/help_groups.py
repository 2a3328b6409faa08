"""Groups of commands and of options in the help, the commonest first.

Commands and options that no group names stay in the first box of their help.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

#: Titles with their members, by command.
Groups = Mapping[str, Mapping[str, str]]

COMMAND_GROUPS: Groups = {
    "fusion": {
        "Commands to run a datacenter": "status console observe events time state down",
        "Commands to experiment and plan": "sim study replay",
        "Commands to operate hosts and VMs": "vm host cluster template drs migration task alarm",
        "Commands for storage and network": "volume datastore array net",
        "Commands for availability": "service failover client ft guest-cluster vrm site",
        "Commands for real programs": "exec probe",
        "Commands for files and help": "docs example validate schema traces collect audit",
        # Last, since the top of so long a help scrolls off the screen.
        "Commands to begin with": "demo up chaos import",
    },
    "fusion vm": {
        "Commands to inspect": "list show",
        "Commands for power": "start stop reboot pause resume hibernate wake",
        "Commands to create and delete": "create clone snapshot export import delete",
        "Commands to move and change": "migrate set attach detach protect unprotect",
        "Commands for real programs": "exec logs",
    },
    "fusion host": {
        "Commands to inspect": "list show cpu memory numa gpus black-box",
        "Commands to operate": "maintenance on off reboot crash add remove",
    },
    "fusion volume": {
        "Commands to inspect": "list audit",
        "Commands to operate": "create attach detach resize migrate copy snapshot delete",
        "Commands for I/O and sharing": "limit load reservation",
    },
    "fusion net": {
        "Commands to inspect": "list top traffic trace capture",
        "Commands to configure": "port port-group security-group subnet switch firewall mirror",
    },
    "fusion site": {
        "Commands to replicate": "status pair protect unprotect unpair",
        "Commands to recover": "test fail-over fail-back discard",
    },
    "fusion chaos": {
        "Commands for experiments": "run list survey compare random",
        "Commands for faults in a running datacenter": "inject status heal",
    },
}

_VM_OPTIONS = {
    "Options for CPU": "--cpu-shares --cpu-limit --cpu-reservation --cpu-scheduling --auto-scale",
    "Options for memory and NUMA": "--memory-reservation --numa --pin-cpus --cpus --virtual-nodes",
    "Options for the guest": "--guest --boot --shutdown --on-guest-fault --disk --disk-device",
    "Options for hibernation": "--hibernate-at --wake-at --idle --idle-load --wake-on-request",
}
_PORT_GROUP_OPTIONS = {
    "Options for traffic shaping": "--sent --sent-peak --sent-burst --received --received-peak "
    "--received-burst --priority --weight",
    "Options for security": "--dhcp-isolation --ip-mac-binding --arp-suppression --ip-suppression",
}
_MANY_RUNS = {"Options for many runs": "--seeds --jobs --ray-address"}

OPTION_GROUPS: Groups = {
    "fusion up": {
        "Options to resume": "--resume --state --second-site",
        "Options for dashboards and APIs": "--observe --rules --api --console-address "
        "--libvirt --libvirt-tcp",
        "Options for real programs": "--run-programs --publish",
        "Options for advanced setups": "--policy --datasets --ray-address --netns",
    },
    "fusion sim": {
        "Options for faults and operations": "--faults --orders --orders-for",
        **_MANY_RUNS,
        "Options that override the file": "--drs --power-management --policy --datasets",
    },
    "fusion study": {
        "Options for capacity planning": "--question --lose --must-fit --tolerated-hosts --limit "
        "--grow --buy",
        "Options to compare policies": "--policy --vary --repeats --rules",
        "Options for energy": "--power-management --pue --tariff",
        "Options to move to another platform": "--into --map --waves",
    },
    "fusion chaos run": {
        **_MANY_RUNS,
        "Options for live runs": "--world --speed --observe --rules --datacenter",
    },
    "fusion chaos inject": {
        "Options for network faults": "--peer --plane --direction --latency --jitter --loss "
        "--duplication --bandwidth --down --up --delay --vlan",
        "Options for other faults": "--percent --rate --offset",
    },
    "fusion host add": {
        "Options for hardware": "--sockets --cores --mhz --memory --threads-per-core --numa-nodes "
        "--cpu-generation --boot",
    },
    "fusion vm create": _VM_OPTIONS,
    "fusion vm set": _VM_OPTIONS,
    "fusion vm migrate": {
        "Options for tuning": "--compression --threads --downtime --rounds --no-convergence"
    },
    "fusion net port-group add": _PORT_GROUP_OPTIONS,
    "fusion net port-group set": _PORT_GROUP_OPTIONS,
}


def arrange_help(command: Any, path: str = "fusion") -> None:
    """Put the options and subcommands of ``command`` into their groups, at every depth."""
    if path in OPTION_GROUPS:
        options = {each.opts[0]: each for each in command.params}
        command.params = list(_arranged(options, OPTION_GROUPS[path]).values())
    has_subcommands = hasattr(command, "commands")  # not if it is only listed
    if path in COMMAND_GROUPS and has_subcommands:
        command.commands = _arranged(command.commands, COMMAND_GROUPS[path])
    for name, each in getattr(command, "commands", {}).items():
        arrange_help(each, f"{path} {name}")


def _arranged(members: Mapping[str, Any], groups: Mapping[str, str]) -> dict[str, Any]:
    """Give ``members`` their titles, and return them in the order of the help."""
    titles = {name: title for title, names in groups.items() for name in names.split()}
    grouped = {name: members[name] for name in titles if name in members}
    for name, each in grouped.items():
        each.rich_help_panel = titles[name]
    return {name: each for name, each in members.items() if name not in grouped} | grouped
