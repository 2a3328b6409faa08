"""Groups of commands and of options in the help, the commonest first.

Commands and options that no group names stay in the first box of their help.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

#: Titles with their members, by command.
Groups = Mapping[str, Mapping[str, str]]

#: Groups whose commands the top help only names, so that it fits on one screen.
_ONLY_NAMED = {
    "Resources": "cluster drs migration template net volume datastore array",
    "Availability": "service failover ft client guest-cluster vrm site",
    "Activity": "events alarm task time state replay exec probe",
    "Files and support": "validate schema traces collect audit",
}

COMMAND_GROUPS: Groups = {
    "fusion": {
        "Launch and watch": "demo up status console observe down",
        "Test and plan": "chaos import sim study",
        "Operate and learn": "vm host example docs",
        **_ONLY_NAMED,
    },
    "fusion vm": {
        "Inspection": "list show",
        "Power": "start stop reboot pause resume hibernate wake",
        "Lifecycle": "create clone snapshot export import delete",
        "Migration and configuration": "migrate set attach detach protect unprotect",
        "Real programs": "exec logs",
    },
    "fusion host": {
        "Inspection": "list show cpu memory numa gpus black-box",
        "Operations": "maintenance on off reboot crash add remove",
    },
    "fusion volume": {
        "Inspection": "list audit",
        "Operations": "create attach detach resize migrate copy snapshot delete",
        "I/O and sharing": "limit load reservation",
    },
    "fusion net": {
        "Inspection": "list top traffic trace capture",
        "Configuration": "port port-group security-group subnet switch firewall mirror",
    },
    "fusion site": {
        "Replication": "status pair protect unprotect unpair",
        "Recovery": "test fail-over fail-back discard",
    },
    "fusion chaos": {
        "Experiments": "run list survey compare random",
        "Faults in a running datacenter": "inject status heal",
    },
}

_VM_OPTIONS = {
    "CPU options": "--cpu-shares --cpu-limit --cpu-reservation --cpu-scheduling --auto-scale",
    "Memory and NUMA options": "--memory-reservation --numa --pin-cpus --cpus --virtual-nodes",
    "Guest options": "--guest --boot --shutdown --on-guest-fault --disk --disk-device",
    "Hibernation options": "--hibernate-at --wake-at --idle --idle-load --wake-on-request",
}
_PORT_GROUP_OPTIONS = {
    "Traffic shaping options": "--sent --sent-peak --sent-burst --received --received-peak "
    "--received-burst --priority --weight",
    "Security options": "--dhcp-isolation --ip-mac-binding --arp-suppression --ip-suppression",
}
_MANY_RUNS = {"Multi-run options": "--seeds --jobs --ray-address"}

OPTION_GROUPS: Groups = {
    "fusion up": {
        "Resume options": "--resume --state --second-site",
        "Dashboard and API options": "--observe --rules --api --console-address "
        "--libvirt --libvirt-tcp",
        "Real program options": "--run-programs --publish",
        "Advanced options": "--policy --datasets --ray-address --netns",
    },
    "fusion sim": {
        "Fault and operation options": "--faults --orders --orders-for",
        **_MANY_RUNS,
        "Datacenter file overrides": "--drs --power-management --policy --datasets",
    },
    "fusion study": {
        "Capacity planning options": "--question --lose --must-fit --tolerated-hosts --limit "
        "--grow --buy",
        "Policy comparison options": "--policy --vary --repeats --rules",
        "Energy options": "--power-management --pue --tariff",
        "Platform migration options": "--into --map --waves",
    },
    "fusion chaos run": {
        **_MANY_RUNS,
        "Live run options": "--world --speed --observe --rules --datacenter",
    },
    "fusion chaos inject": {
        "Network fault options": "--peer --plane --direction --latency --jitter --loss "
        "--duplication --bandwidth --down --up --delay --vlan",
        "Other fault options": "--percent --rate --offset",
    },
    "fusion host add": {
        "Hardware options": "--sockets --cores --mhz --memory --threads-per-core --numa-nodes "
        "--cpu-generation --boot",
    },
    "fusion vm create": _VM_OPTIONS,
    "fusion vm set": _VM_OPTIONS,
    "fusion vm migrate": {
        "Tuning options": "--compression --threads --downtime --rounds --no-convergence"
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


def shorten_help(top: Any) -> None:
    """Replace the descriptions of the less common commands of ``top`` with lists of names."""
    for each in top.commands.values():
        each.hidden = each.rich_help_panel in _ONLY_NAMED
    lists = (f"{title + ':':19}{names}" for title, names in _ONLY_NAMED.items())
    top.epilog = "\n".join(("\b", *lists))


def _arranged(members: Mapping[str, Any], groups: Mapping[str, str]) -> dict[str, Any]:
    """Give ``members`` their titles, and return them in the order of the help."""
    titles = {name: title for title, names in groups.items() for name in names.split()}
    grouped = {name: members[name] for name in titles if name in members}
    for name, each in grouped.items():
        each.rich_help_panel = titles[name]
    return {name: each for name, each in members.items() if name not in grouped} | grouped
