"""Write cluster/cli/completion/commands.json from the definitions of the commands.

The values of a parameter follow from its choices, or else from the words of its metavar: ``HOST``
completes hosts, and ``on|off`` these two words. The tables below have the exceptions.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from typing import Any

from typer.main import get_group

from cluster.api.operations.vm_settings import DISK_LOADS
from cluster.cli.command_table import TABLE
from cluster.cli.main import whole_command
from cluster.cli.subcommands import COMMANDS, imported_part
from cluster.rpc.alarms import LEVELS as ALARM_LEVELS
from cluster.simulated.operators.operations import MIXES
from cluster.tools.support.collection.folder import PARTS
from fusion.chaos.faults.kinds import ENDS, FaultKind, PartyRole
from fusion.chaos.faults.parameters import PLANES
from fusion.settings.balancing import LEVELS
from fusion.settings.disk_loads import DISK_PROFILES
from fusion.settings.platforms import NO_PLATFORM, PLATFORMS
from fusion.studies.decisions.catalogue import POLICIES

_MODES = "off manual automatic"

#: Values by word of a metavar. Those in angle brackets are sources of names.
BY_METAVAR: Mapping[str, str] = {
    **dict.fromkeys(("FILE", "PATH", "TABLE", "EXPORT"), "<files>"),
    **dict.fromkeys(("DIR", "FOLDER"), "<folders>"),
    **dict.fromkeys(("DATACENTER", "SITE", "OTHER"), "<datacenters>"),
    "HOST": "<hosts>",
    "VM": "<vms>",
    "CLUSTER": "<clusters>",
    "DATASTORE": "<datastores>",
    "ARRAY": "<arrays>",
    "VOLUME": "<volumes>",
    "TEMPLATE": "<templates>",
    "SNAPSHOT": "<vm-snapshots>",
    "SERVICE": "<services>",
    "GUEST_CLUSTER": "<guest-clusters>",
    "GROUP": "<site-groups>",
    "TASK": "<tasks>",
    "PORT": "<ports>",
    "SUBNET": "<subnets>",
    "SWITCH": "<switches>",
    "ALARM": "<thresholds>",
    "STATE": "<states>",
    "EXPERIMENT": "<files> <experiments>",
    "FAULT": "<faults>",
    "TARGET": "<targets>",
    "PLANE": " ".join(PLANES),
    "MIX": " ".join(MIXES),
    "PROFILE": " ".join(DISK_PROFILES),
    "PART": " ".join(PARTS),
    "QUESTION": "fewest-hosts headroom oversized full-when",
    "PROTOCOL": "tcp udp icmp arp dhcp",
    "SYSTEM": "linux windows other",
    "UNIT": "mhz ghz percent share cores",
    "ORDER": "day-first month-first",
}

TARGETS: Mapping[PartyRole, str] = {
    PartyRole.HOST: "<hosts>",
    PartyRole.ARRAY: "<arrays>",
    PartyRole.VRM: "vrm",
    PartyRole.VM: "<vms>",
    PartyRole.GATEWAY: "gateway",
    PartyRole.ARBITER: "arbiter",
    PartyRole.DATASTORE: "<datastores>",
    PartyRole.UPLINK: "<uplinks>",
    PartyRole.PHYSICAL_SWITCH: "<physical-switches>",
    PartyRole.VRM_NODE: "<vrm-nodes>",
    PartyRole.ARRAY_NODE: "<array-nodes>",
    PartyRole.SITE: "<datacenters>",
    PartyRole.SITE_GROUP: "<site-groups>",
}

#: Values by a pattern for the command, followed by an option or the position of an argument.
EXCEPTIONS: Mapping[str, str] = {
    r"(audit|collect|state (list|delete)) --datacenter": "<recorded-datacenters>",
    r".* --datacenter|down 1": "<datacenters>",
    r"(sim|study|chaos (random|survey)) 1|observe write 2": "<files> <scenarios>",
    r"chaos survey --compare|study --into": "<files> <scenarios>",
    r"up 1": "<files> <scenarios> <recorded-datacenters>",
    r"up --state": "<folders> <states>",
    r"validate 1": "<files> <scenarios> <experiments>",
    r"chaos compare 1": "<files> <experiments>",
    r"console 1": "<folders> <datacenters>",
    r"(replay|observe show) 1": "<folders> <recorded-datacenters>",
    r"collect --run": "<folders> <runs> previous",
    r"docs 1": "<pages>",
    r"example 1": "<examples>",
    r"exec 1|vm exec 2": "<files>",
    r".* --platform": " ".join((*PLATFORMS, NO_PLATFORM)),
    r"study --policy": f"<files> {' '.join(POLICIES)}",
    r"chaos heal 1": "<active-faults>",
    r"chaos inject --peer": " ".join(TARGETS[role] for role in ENDS),
    r".* --(drs|automation)|(sim|chaos .*) --power-management|drs set --power": _MODES,
    r"drs set --(power-)?aggressiveness": " ".join(map(str, LEVELS)),
    r"drs set --criterion": "cpu memory both configured",
    r"drs rule (remove|enable|disable) 1": "<rules>",
    r"alarm .* --level": " ".join(ALARM_LEVELS),
    r"alarm list --about": "<vms> <hosts> <clusters>",
    r"vm .* --disk": " ".join(DISK_LOADS),
    r"vm snapshot (restore|delete) 2": "<vm-snapshots>",
    r"volume snapshot delete 2": "<volume-snapshots>",
    r"vm import --datastore": "<datastores>",
    r"template .* --from|site protect --vms|net traffic 1": "<vms>",
    r"volume create --from|volume copy 1": "<volumes> <vms> <templates>",
    r"(vm|net) .* --port-group|net port-group (set|remove) 1": "<port-groups>",
    r".* --security-group|net security-group (set|remove) 1": "<security-groups>",
    r"net subnet (set|remove) 1": "<subnets>",
    r"net switch (set|remove) 1": "<switches>",
    r"net mirror remove 1": "<mirrors>",
    r"net mirror add 1|vm detach --nic": "<ports>",
    r"net trace 1": "<vms> client",
    r"net trace 2": "<vms> broadcast",
    r"net .* --bonding": "active-backup balanced",
    r"net .* --binding": "static dynamic",
    # New names, and values of which a metavar shows an example or a part.
    r"(host add|datastore create|template create) 1": "",
    r".* --(ray-address|address|publish|without|for)|chaos inject --(up|down)": "",
}


def table() -> str:
    """Return the table as JSON, with a line for each parameter."""
    commands = dict(_entries(whole_command(), "fusion"))
    faults = {kind.value: _fault(kind) for kind in FaultKind}
    text = json.dumps({"commands": commands, "faults": faults})
    text = re.sub(r'(?="fusion[ a-z-]*": \{|"\w+": \{"help"|\{"names")', "\n", text)
    return text.replace(" \n", "\n") + "\n"


def _entries(command: Any, path: str) -> Iterator[tuple[str, dict[str, Any]]]:
    name = path.removeprefix("fusion").strip()
    arguments = [each for each in command.params if each.param_type_name == "argument"]
    options = [each for each in command.params if each not in arguments and not each.hidden]
    entry = {
        "help": _summary(command.help),
        "arguments": [
            {"values": _values(each, f"{name} {place}"), "many": each.nargs == -1}
            for place, each in enumerate(arguments, 1)
        ],
        "options": [*(_option(each, name) for each in options), {"names": ["--help"], "help": ""}],
    }
    entry |= _for_subcommands(command, name.split())
    if default := getattr(command, "default_command", ""):
        entry["default"] = default
    yield path, entry
    for word, each in getattr(command, "commands", {}).items():
        yield from _entries(each, f"{path} {word}")


def _for_subcommands(command: Any, words: Sequence[str]) -> dict[str, str]:
    """Return the keys with which ``cluster.cli.subcommands`` saves imports."""
    if len(words) not in (1, 2):
        return {}
    keys = {"line": command.help.partition("\n\n")[0]}
    places = COMMANDS[words[0]]
    if len(words) == 1 and _only_lists(command):
        keys["group_help"] = command.help
    if len(words) == 2 and len(places) > 1:
        keys["part"] = next(it for it in places if words[1] in _commands_of_part(it))
    return keys


def _only_lists(command: Any) -> bool:
    """Return whether ``command`` is a group that shows its help unless a command follows."""
    is_group = hasattr(command, "commands")
    return is_group and command.no_args_is_help and not command.params


@cache
def _commands_of_part(place: str) -> frozenset[str]:
    return frozenset(get_group(imported_part(place)).commands)


def _option(option: Any, command: str) -> dict[str, Any]:
    entry = {"names": [*option.opts, *option.secondary_opts], "help": _summary(option.help)}
    if not option.is_flag:
        entry["values"] = _values(option, f"{command} {option.opts[0]}")
    return entry


def _values(parameter: Any, place: str) -> Sequence[str]:
    if choices := parameter.type_descriptor.choices:
        return [str(each) for each in choices]
    for pattern, values in EXCEPTIONS.items():
        if re.fullmatch(pattern, place):
            return values.split()
    metavar = parameter.metavar or ""
    if re.fullmatch(r"[a-z|-]+", plain := metavar.strip("[]")):
        return plain.split("|")
    return " ".join(BY_METAVAR.get(word, "") for word in re.findall(r"\w+", metavar)).split()


def _fault(kind: FaultKind) -> dict[str, Any]:
    roles = () if kind.spec.only_target else kind.spec.targets
    return {"help": _summary(kind.spec.effect), "values": [TARGETS[role] for role in roles]}


def _summary(text: str | None) -> str:
    """Return the first sentence of ``text``, up to a semicolon."""
    plain = " ".join((text or "").replace("`", "").split())
    return re.split(r"[.;](?: |$)", plain)[0]


if __name__ == "__main__":
    TABLE.write_text(table(), encoding="utf-8")
