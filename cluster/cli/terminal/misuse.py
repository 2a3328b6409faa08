"""Explanations of wrong commands, for those who know the words of other programs."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from difflib import SequenceMatcher
from typing import Any

from cluster.cli.command_table import command_entries
from cluster.cli.terminal.subjects import directions
from fusion.base.names import closest
from fusion.base.not_modelled import not_modelled

#: Commands in place of words that there are not. The first one counts whose group has it.
MEANT: Mapping[str, Sequence[str]] = {
    **dict.fromkeys(("start", "launch", "run", "boot"), ("up", "start", "on")),
    **dict.fromkeys(("stop", "shutdown", "poweroff", "destroy"), ("down", "stop", "off", "exit")),
    **dict.fromkeys(("kill", "fail"), ("crash", "stop", "down")),
    **dict.fromkeys(("list", "ls", "ps"), ("list", "show", "status")),
    **dict.fromkeys(("show", "get", "describe", "status", "info"), ("show", "status", "list")),
    **dict.fromkeys(("top", "watch", "monitor"), ("status --watch", "watch")),
    **dict.fromkeys(("log", "logs", "history"), ("logs", "events", "history")),
    **dict.fromkeys(("add", "new"), ("create", "add")),
    **dict.fromkeys(("remove", "rm", "del"), ("delete", "remove")),
    **dict.fromkeys(("restart", "reset"), ("reboot",)),
    **dict.fromkeys(("suspend", "freeze"), ("pause", "hibernate")),
    **dict.fromkeys(("resize", "edit", "change", "modify", "scale"), ("set",)),
    **dict.fromkeys(("move", "mv"), ("migrate",)),
    **dict.fromkeys(("copy", "cp"), ("clone", "copy")),
    **dict.fromkeys(("leave", "end"), ("exit",)),
    **dict.fromkeys(
        ("patch", "rolling", "upgrade", "roll"),
        ("roll", "maintenance roll", "host maintenance roll"),
    ),
    "update": ("set", "roll", "maintenance roll"),
    "evacuate": ("maintenance enter",),
    "drain": ("maintenance enter",),
    "vms": ("vm list",),
    "hosts": ("host list",),
    "clusters": ("cluster list",),
    **dict.fromkeys(("network", "networks", "networking"), ("net",)),
    "ports": ("port", "net port"),
    **dict.fromkeys(("portgroup", "portgroups", "port-groups"), ("port-group", "net port-group")),
    "create": ("add", "vm create"),
    "delete": ("remove", "vm delete"),
    "migrate": ("vm migrate",),
    "simulate": ("sim",),
    "experiment": ("chaos run",),
    "test": ("chaos run",),
    "check": ("validate",),
    "version": ("--version",),
    "man": ("docs",),
    "manual": ("docs",),
    "examples": ("example",),
    "init": ("example",),
    "storage": ("datastore",),
    "snapshot": ("vm snapshot",),
    **dict.fromkeys(("vmotion", "relocate"), ("migrate", "vm migrate")),
    **dict.fromkeys(("revert", "rollback"), ("restore",)),
    **dict.fromkeys(("affinity", "anti-affinity"), ("rule", "drs rule")),
    **dict.fromkeys(("dashboard", "dashboards", "grafana", "prometheus"), ("observe",)),
    **dict.fromkeys(("completion", "completions"), ("--install-completion",)),
    **dict.fromkeys(("node", "nodes", "esxi"), ("host",)),
    **dict.fromkeys(("disk", "disks"), ("volume",)),
    "maintenance": ("host maintenance",),
    "svmotion": ("volume migrate",),
    "ha": ("failover",),
    **dict.fromkeys(("balance", "balancing", "balancer", "load-balancing", "dpm"), ("drs",)),
    "tour": ("up tour",),
    "dr": ("site",),
    "dump": ("state export",),
    "export": ("state export",),
    "save": ("state save",),
    **dict.fromkeys(("console", "connect", "ssh", "vnc"), ("show",)),
}

_CHANGED_FILE = "edit the datacenter file, then run 'fusion down' and 'fusion up FILE'"

#: Ways to do what other tools have a command for, by the command that does not exist.
WAYS: Mapping[str, str] = {
    **dict.fromkeys(
        (f"fusion {word}" for word in ("apply", "deploy", "reload", "sync", "update", "edit")),
        "a datacenter only reads its file when you run 'fusion up FILE'. To change a running "
        "datacenter, use 'fusion host add', 'fusion vm create' or 'fusion vm set'; or "
        f"{_CHANGED_FILE}",
    ),
    **dict.fromkeys(
        (f"fusion {group} {word}" for group in ("cluster", "array") for word in ("add", "create")),
        f"clusters and arrays cannot be added to a running datacenter; {_CHANGED_FILE}",
    ),
    **dict.fromkeys(
        ("fusion vm ft", *(f"fusion ft {word}" for word in ("enable", "disable", "on", "off"))),
        "'fusion vm protect VM' turns FT on for a VM, and 'fusion vm unprotect VM' turns it off",
    ),
}

#: Commands of a group that take names, for a name that follows the group itself.
OF_NAMES: Mapping[str, str] = {"maintenance": "enter {}", "snapshot": "create {} NAME"}

#: The same for options.
MEANT_OPTIONS: Mapping[str, Sequence[str]] = {
    **dict.fromkeys(("--ram", "--mem"), ("--memory",)),
    **dict.fromkeys(("--cpu", "--cores", "--processors"), ("--vcpus",)),
    **dict.fromkeys(("--duration", "--time", "--length", "--until"), ("--for",)),
    **dict.fromkeys(("--output", "--dir", "--folder"), ("--out", "--report")),
    **dict.fromkeys(("--host", "--target", "--destination"), ("--to", "--host")),
    **dict.fromkeys(("--background", "--daemon", "-D"), ("--detach",)),
    **dict.fromkeys(("--name", "--dc"), ("--datacenter",)),
    **dict.fromkeys(("--tail", "--lines", "-n"), ("--last",)),
}

#: Words that ask for a listing, which a group without one leaves to its parent.
_LISTING = ("list", "ls", "show", "status")

#: Least similarity of a typo to its command. Below it, "agents" would pass for "events".
_LEAST_LIKENESS = 0.75

_NO_COMMAND = re.compile(r"No such command '([^']+)'")
_NO_OPTION = re.compile(r"No such option: (--?[\w-]+)")
_TOO_MANY = re.compile(r"Got unexpected extra arguments? ?\(?s?\)? \((.+)\)\.?$")


#: Options of nearly every command, which follow its name.
SHARED = ("--json", "--datacenter", "-d", "--no-wait")


def in_plain_words(invalid: Any) -> str:
    """Return what is wrong with a value, given typer's ``BadParameter``.

    Typer passes on the messages of pydantic, which don't name the value.
    """
    if not hasattr(invalid.__cause__, "errors"):
        return str(invalid.message)
    error = invalid.__cause__.errors()[0]
    value, least, most = error["input"], invalid.param.min, invalid.param.max
    match error["type"]:
        case "int_parsing" | "int_parsing_size":
            return f"{value!r} is not a whole number"
        case "float_parsing":
            return f"{value!r} is not a number"
        case "greater_than_equal" | "less_than_equal" if None not in (least, most):
            return f"{value} is out of range; must be between {least} and {most}"
        case "greater_than_equal":
            return f"{value} is too small; the minimum is {least}"
        case "less_than_equal":
            return f"{value} is too large; the maximum is {most}"
        case "value_error":
            return str(error["ctx"]["error"])
    return str(invalid.message)


def explanation(sentence: str, context: Any, arguments: Sequence[str]) -> str | None:
    """Return a better sentence than ``sentence`` of typer, if there is one for ``context``."""
    if context is None:
        return None
    if unknown := _NO_COMMAND.match(sentence):
        return f"No such command '{unknown[1]}'; {_advice(unknown[1], context.command_path)}"
    options = [each for part in context.command.params for each in part.opts]
    if wrong := _NO_OPTION.match(sentence):
        if wrong[1] in SHARED and getattr(context.command, "commands", None):
            return f"{wrong[1]} must come after the command name"
        if context.command.name == "exec":
            return f"No such option: {wrong[1]}; put -- before a command that has its own options"
        # A word after a single dash is read as several options of one letter.
        words = [f"-{each}" for each in arguments if re.match(rf"{wrong[1]}\w", each)]
        lower = wrong[1].lower()
        for option in (*words, lower, *MEANT_OPTIONS.get(lower, ())):
            if option in options:
                written = words[0][1:] if option in words else wrong[1]
                return f"No such option: {written}; did you mean {option}?"
        close = closest(lower.lstrip("-"), [each[2:] for each in options if each[:2] == "--"])
        hint = f"did you mean --{close}?" if close else f"see '{context.command_path} --help'"
        return f"No such option: {wrong[1]}; {hint}"
    if extra := _TOO_MANY.search(sentence):
        from cluster.live.run.run_state import running

        hint = f"see '{context.command_path} --help'"
        if "--datacenter" in options and any(run.datacenter == extra[1] for run in running()):
            hint = f"did you mean '-d {extra[1]}'?"
        return f"unexpected argument '{extra[1]}' for '{context.command_path}'; {hint}"
    return None


def _advice(written: str, group: str) -> str:
    """Return what to type instead of ``written``, which isn't a command of ``group``."""
    word = written.lower().replace("_", "-")
    if way := WAYS.get(f"{group} {word}") or directions(group, word):
        return way
    if meant := _meant(written, word, group):
        return f"did you mean '{meant}'?"
    if lacking := not_modelled(word):
        return lacking
    if group == "fusion" and word.replace("-", "").isalpha():
        return f"see 'fusion --help', or search the manual with 'fusion docs {word}'"
    return f"see '{group} --help'"


def _meant(written: str, word: str, group: str) -> str | None:
    """Return the whole command that ``word`` probably stands for; the likeliest reading wins."""
    paths = list(command_entries())
    own = [path.rpartition(" ")[2] for path in paths if path.rpartition(" ")[0] == group]
    known = {*own, "--version", "--install-completion"} if group == "fusion" else set(own)
    for synonym in (word, *MEANT.get(word, ())):
        if synonym.split()[0] in known:
            return f"{group} {synonym}"
    parent, _, name = group.rpartition(" ")
    if word in _LISTING and f"{parent} list" in paths:
        return f"{parent} list"
    if name in OF_NAMES:
        return f"{group} {OF_NAMES[name].format(written)}"
    deeper = [path for path in paths if path.startswith(f"{group} ") and path.endswith(f" {word}")]
    if deeper:
        return min(deeper, key=lambda path: path.count(" "))
    close = closest(word, own)
    return f"{group} {close}" if close and _is_typo(word, close) else None


def _is_typo(word: str, command: str) -> bool:
    """Return whether ``word`` is a misspelling of ``command``, rather than another word."""
    has_swapped_letters = sorted(word) == sorted(command)
    is_alike = SequenceMatcher(None, word, command).ratio() >= _LEAST_LIKENESS
    return has_swapped_letters or is_alike or command.startswith(word)
