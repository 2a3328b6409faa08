"""Every order of the commands can be written in experiment files and branches."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pytest
import typer

from cluster.api.orders.reading import ParsedOrder, first_request, read_order
from cluster.api.orders.table import COMMANDS, LEFT_OUT
from cluster.cli.main import whole_command
from fusion.errors import InvalidInput

#: Commands that work without a datacenter, or on its launch or its time.
ABOUT_RUNS = {
    *("up", "down", "state", "time", "console", "observe", "collect", "audit", "chaos", "demo"),
    *("sim", "study", "replay", "validate", "import", "traces", "docs", "example", "schema"),
}
#: Last words of commands that change nothing.
QUESTIONS = {
    *("list", "show", "status", "events", "memory", "numa", "cpu", "gpus", "black-box", "devices"),
    *("audit", "recommendations", "history", "trace", "top", "traffic", "watch", "forward"),
    "logs",
}
OF_TERMINALS = {"--datacenter", "--json", "--wait", "--no-wait", "--yes", "--dry-run", "--verbose"}


def _commands(command: Any, *path: str) -> Iterator[tuple[str, Any]]:
    if not hasattr(command, "list_commands"):
        yield " ".join(path), command
        return
    context = typer.Context(command)
    for name in command.list_commands(context):
        yield from _commands(command.get_command(context, name), *path, name)


@pytest.fixture(scope="module")
def orders() -> dict[str, Any]:
    return {
        name: command
        for name, command in _commands(whole_command())
        if name.split()[0] not in ABOUT_RUNS and name.split()[-1] not in QUESTIONS
    }


def test_every_order_of_the_commands_is_in_the_table(orders: dict[str, Any]) -> None:
    assert set(orders) - set(LEFT_OUT) == set(COMMANDS)


def test_orders_have_the_arguments_and_options_of_their_commands(orders: dict[str, Any]) -> None:
    for name, command in COMMANDS.items():
        given = orders[name].params
        arguments = [each for each in given if each.param_type_name == "argument"]
        assert len(arguments) == len(command.positions), name
        wanted = {word for each in given for word in each.opts if word[:2] == "--"}
        wanted |= {word for each in given for word in each.secondary_opts if word[:5] != "--no-"}
        assert set(command.options) == wanted - OF_TERMINALS, name


def test_a_new_vm_and_a_protection_have_the_defaults_of_their_commands(
    orders: dict[str, Any],
) -> None:
    for text in ("vm create x --cluster c", "vm protect x"):
        usual = [
            f"{each.opts[0]}={each.default}"
            for each in orders[read_order(text).name].params
            if each.default and not isinstance(each.default, bool)
        ]
        assert len(usual) > 1
        written = read_order([*text.split(), *usual])
        assert first_request(written) == first_request(read_order(text))


def test_targets_are_told_from_other_words() -> None:
    stop = ParsedOrder("vm stop", ("a", "b", "c-*"), ("--mode=force",))
    assert read_order("fusion VM Stop a,b --mode force c-*") == stop
    snapshot = ParsedOrder("vm snapshot create", (), ("my one", "--memory"))
    assert read_order("vm snapshot create --memory 'my one'", selected=True) == snapshot
    assert read_order("volume resize v 2GiB").targets == ()


def test_force_is_short_for_its_mode() -> None:
    forced = first_request(read_order("vm stop a --mode force"))
    assert first_request(read_order("vm stop a --force")) == forced
    assert first_request(read_order("vm stop a")) != forced


def test_words_become_numbers_lists_and_switches() -> None:
    text = "net port-group set g --vlan 7 --no-dhcp-isolation --down"
    request = first_request(read_order(text))[1]
    assert (request.port_group.down, request.port_group.dhcp_isolation) == (True, False)
    assert {"down", "dhcp_isolation", "vlans"} <= set(request.mask.paths)
    assert first_request(read_order("alarm clear 3 4"))[1].serials == [3, 4]
    rule = first_request(read_order("drs rule add r --keep-apart a --keep-apart b"))[1].rule
    assert rule.vms == ["a", "b"]


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("", "'' is not a command; choose from vm, ft, template"),
        ("vm", "'vm' is not a command; after vm, choose from create, start"),
        ("vm snapshot", "after vm snapshot, choose from create, restore, delete"),
        ("vm snapshto create a b", "'vm snapshto' is not a command; did you mean vm snapshot?"),
        ("vm snapshot craete a b", "did you mean vm snapshot create?"),
        ("vm list", "'vm list' is not a command"),
        ("host crash a", "host crash can't be used here: specify it as a fault"),
        ("vm snapshot create a", "NAME: missing; the command takes VM NAME"),
        ("vm stop", "VM: missing"),
        ("template create t", "--from: missing"),
        ("vm snapshot create a b c", "unexpected argument 'c'"),
        ("vm set a --memroy 1GiB", "--memroy: unknown option; did you mean --memory?"),
        ("vm pause a --json", "--json: unknown option; this command has no options"),
        ("vm set a --memory", "--memory: needs a value"),
        ("vm set a --memory 5s", "--memory: '5s' is not a size"),
        ("vm set a --vcpus two", "--vcpus: 'two' is not a whole number"),
        ("vm set a --vcpus 1 --vcpus 2", "--vcpus: specified 2 times"),
        ("vm set a", "nothing to change"),
        ("vm create a --start=no", "--start: this flag doesn't take a value"),
        ("vm create a --start --no-start", "conflicts with its opposite"),
        ("vm stop a --mode hard", "--mode: 'hard' is not one of"),
        ("vm attach a --gpu g --kind virtio", "only valid with --nic"),
        ("volume limit v --read-iops nan", "--read-iops"),
        ("volume reservation v reserve a --key 1", "--key: only valid with"),
        ("vm stop a --force --mode safe", "--force conflicts with --mode safe"),
        ("host off a --migrate --force", "use only one of"),
        ("host maintenance enter a --migrate --shut-down", "use only one of"),
        ("net firewall remove a -1", "below 0"),
        ("site test g --keep 1GiB", "--keep"),
        ("vm stop 'a", "missing closing quote"),
    ],
)
def test_mistakes_are_found_without_a_datacenter(text: str, sentence: str) -> None:
    with pytest.raises(InvalidInput) as mistake:
        read_order(text)
    assert sentence in str(mistake.value)


@pytest.mark.parametrize("name", COMMANDS)
def test_any_value_of_any_option_is_sent_or_refused_with_a_sentence(name: str) -> None:
    command = COMMANDS[name]
    needed = [f"{word}=1" for word, each in command.options.items() if each.is_required]
    usual = [*name.split(), *("1" for _ in command.positions), *needed]
    for option, parameter in {"": None, **command.options}.items():
        for value in ("1", "x", "", "-1", "0.5", "nan", "1GiB", "9" * 30):
            word = option if parameter is None or parameter.is_switch else f"{option}={value}"
            with suppress(InvalidInput):
                read_order([*usual, word] if word else [*usual[:-1], value])
