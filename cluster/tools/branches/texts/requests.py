"""Requests of operators: ``migrate db-01``, ``power_off cna-03``, and any command."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.api.orders.reading import first_request, read_order, short_order
from cluster.simulated.runs.changes import GivenOrder, SentRequest
from cluster.tools.branches.texts.scene import Scene
from fusion.chaos.experiment.spec import HOST_ACTIONS, MIGRATE, VM_ACTIONS
from fusion.chaos.faults.kinds import PartyRole
from fusion.errors import InvalidInput, NotFound

#: Requests about VMs: those of experiments, and others.
OF_VMS = (*VM_ACTIONS, "stop", "reboot", "pause", "resume", "delete")
OF_HOSTS = HOST_ACTIONS

#: Requests after which ``force`` leaves the guest no time.
_FORCIBLE = ("stop", "reboot")

#: Other words for the same.
SYNONYMS = {
    "leave_maintenance": "exit_maintenance",
    "move": MIGRATE,
    "shutdown": "stop",
    "shut_down": "stop",
}


def requests(action: str, words: Sequence[str], scene: Scene) -> Iterator[SentRequest]:
    """Yield a request for each VM or host that ``words`` match.

    Raises ``InvalidInput`` and ``NotFound``.
    """
    role = PartyRole.HOST if action in OF_HOSTS else PartyRole.VM
    rest = [word for word in words if word.lower() not in ("force", "--force")]
    force = len(rest) < len(words)
    if force and action not in _FORCIBLE:
        raise InvalidInput(f"{action} cannot be forced; only {' and '.join(_FORCIBLE)} can")
    options = ["--mode=force"] if force else []
    if action == MIGRATE:
        rest, destination = _with_destination(rest, scene)
        options.append(f"--to={destination}")
    if not rest:
        example = next(iter(scene.parties.all_of((role,))), "NAME")
        what = "a host" if role is PartyRole.HOST else "a VM"
        raise InvalidInput(f"{action} needs {what}; for example, {action} {example}")
    for number, target in enumerate(scene.matches(rest, (role,)), start=1):
        order = short_order(action, target, *options)
        yield SentRequest(scene.at_s, *first_request(order, _request_id(scene, number)))


def commands(words: Sequence[str], scene: Scene) -> Iterator[GivenOrder]:
    """Yield the order of a command for each of its targets. Raises ``FusionError``."""
    order = read_order(words)
    targets, role = order.targets or ("",), order.command.role
    # An earlier branch may have made datastores and groups that the scene lacks.
    if role in (PartyRole.VM, PartyRole.HOST) or (role and set("*?[") & set("".join(targets))):
        targets = scene.matches(targets, (role,))
    for number, target in enumerate(targets, start=1):
        yield GivenOrder(
            scene.at_s, order.name, target, order.arguments, _request_id(scene, number)
        )


def _request_id(scene: Scene, number: int) -> str:
    return f"branch-{scene.at_s:g}-{scene.change_count}-{number}"


def _with_destination(words: list[str], scene: Scene) -> tuple[list[str], str]:
    """Return the VMs of a migration, and its destination: ``db-01 cna-02``, ``db-* to cna-02``."""
    hosts = (PartyRole.HOST,)
    lowered = [word.lower() for word in words]
    if "to" in lowered:
        place = lowered.index("to")
        words, written = words[:place], words[place + 1 :]
        if len(written) != 1:
            raise InvalidInput(
                "migrate … to needs one host; omit 'to' to have one chosen automatically"
            )
    elif len(words) > 1 and scene.spelled(words[-1], hosts) in scene.parties.all_of(hosts):
        words, written = words[:-1], words[-1:]
    else:
        _check_last(words, scene)
        return words, ""
    found = scene.matches(written, hosts)
    if len(found) > 1:
        raise InvalidInput(f"{written[0]!r} matches {len(found)} hosts; specify one of them")
    return words, found[0]


def _check_last(words: Sequence[str], scene: Scene) -> None:
    """Raise ``NotFound`` if the last of several words could be a misspelt host or VM."""
    if len(words) > 1:
        either = (PartyRole.VM, PartyRole.HOST)
        try:
            scene.matches(words[-1:], (PartyRole.VM,))
        except NotFound:
            scene.matches(words[-1:], either)
