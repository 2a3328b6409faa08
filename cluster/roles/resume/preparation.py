"""Steps from the stores of a datacenter that has ended to those with which it resumes."""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping, Set
from contextlib import ExitStack, closing
from dataclasses import replace
from typing import NamedTuple

from google.protobuf.message import DecodeError

from cluster.roles.gateway.log import ClientLog
from cluster.roles.resume.catalog import STEPS, NodeStores, pairs_of, schema_of, stores_of
from cluster.roles.resume.pairs import resume_pair, roles_without_data
from cluster.roles.resume.repair import Findings, Repair
from cluster.roles.storage import logged_store
from cluster.roles.storage.logged_store import LoggedArrayStore
from cluster.roles.storage.store import ArrayStore
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.resume.marking import mark_resume
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.runtime.incarnations import Incarnations
from cluster.runtime.parties import VRM
from cluster.runtime.stores import Stores, opening
from fusion.base.names import format_names
from fusion.errors import FusionError, Refused
from fusion.spec import Datacenter, HostSpec

#: Objects of each kind that the event names.
NAMED = 10

#: Questions for the last instants in the VRM's store.
_INSTANTS = (
    "SELECT max(time_s) FROM events",
    "SELECT max(max(started_s, ended_s)) FROM tasks",
    "SELECT max(at_s) FROM services",
    "SELECT max(until_s) FROM plans_followed",
)


class NewerStore(FusionError):
    """A store has a schema that this version does not know."""


class DamagedStore(FusionError):
    """A store cannot be read."""


class Resume(NamedTuple):
    """The datacenter to launch, the instant at which its time goes on, and the VRM's event."""

    datacenter: Datacenter
    at_s: float
    message: str
    alarm_revision: int  # of the last change of an alarm before
    doubtful: bool  # the last writes may be missing


def prepare_resume(
    datacenter: Datacenter, stores: Stores, *, at_s: float, origin: str, complete: bool, boot: str
) -> Resume:
    """Change copies of the ``stores`` of ``datacenter``, by the names of ``stores_of``.

    ``origin`` names them in the event. Unless they are ``complete``, each may lack its last
    commits, and ``at_s`` may be too early. ``boot`` names the present start of the machine.

    Raises ``NewerStore``, ``DamagedStore``, and ``Refused`` for a datacenter with a second site.
    """
    check_single_site(datacenter)
    try:
        _migrate(datacenter, stores)
        # After a power failure, a young store can be empty; ``Repair`` then names what is missing.
        if complete and (empty := roles_without_data(datacenter, stores)):
            raise DamagedStore(f"the store for {', '.join(empty)} is missing or empty")
        pairs = pairs_of(datacenter)
        successors = {role: resume_pair(stores, nodes, boot) for role, nodes in pairs.items()}
        with ExitStack() as stack:
            of_vrm = NodeStores(stores, successors[VRM]) if VRM in successors else stores
            vrm = stack.enter_context(closing(VrmStore.open(of_vrm, _ignore)))
            if vrm.read("SELECT 1 FROM sites"):
                raise _second_site(datacenter)
            arrays = {
                each.name: stack.enter_context(closing(_open_array(stores, each.name, successors)))
                for each in datacenter.arrays
            }
            inventory = Inventory.open(vrm, datacenter)
            datacenter = inventory.datacenter  # with the hosts that the VRM has on record
            findings = Repair(vrm, inventory, arrays).run()
            for array in arrays.values():
                array.pools.forget_arrived()
            doubtful = findings.torn or not complete
            at_s = max(at_s, *(vrm.read(question)[0][0] or 0.0 for question in _INSTANTS))
            if datacenter.clients:
                at_s = max(at_s, _resume_clients(datacenter, stores, at_s, anew=doubtful))
            severity = Severity.WARNING if doubtful else Severity.INFO
            message = f"datacenter {datacenter.name} resumed from {origin}"
            message += _doubts(findings, bool(datacenter.clients)) if doubtful else ""
            left_off = {host.name for host in inventory.hosts if _is_left_off(host)}
            power = stack.enter_context(closing(Incarnations.open(stores)))
            last = mark_resume(vrm, power.all(), severity, message)
            power.end_all(last)
            ((revision,),) = vrm.read("SELECT ifnull(max(revision), 0) FROM alarms")
    except DecodeError as error:
        raise DamagedStore(f"a VRM record: {error}") from error
    except sqlite3.DatabaseError as error:
        if (
            isinstance(error, sqlite3.OperationalError)
            and error.sqlite_errorcode != sqlite3.SQLITE_ERROR
        ):
            raise  # the disk fails
        raise DamagedStore(str(error)) from error
    return Resume(_resumed(datacenter, last, left_off), at_s, message, revision, doubtful)


def _is_left_off(host: Host) -> bool:
    """Return whether ``host`` is off on purpose. One that is still being emptied has power."""
    return host.switched_off and host.incarnation <= host.ended


def _resumed(datacenter: Datacenter, last: Mapping[str, int], left_off: Set[str]) -> Datacenter:
    """Return ``datacenter`` with hosts that are up at once after their ``last`` incarnations.

    Those that are ``left_off`` boot as usual when they are switched on.
    """

    def resumed_incarnation(host: str) -> int:
        return 0 if host in left_off else last[host] + 1

    def marked(hosts: tuple[HostSpec, ...]) -> tuple[HostSpec, ...]:
        return tuple(replace(it, resumed_incarnation=resumed_incarnation(it.name)) for it in hosts)

    history = datacenter.host_history
    history = history and replace(history, all_hosts=marked(history.all_hosts))
    return replace(datacenter, hosts=marked(datacenter.hosts), host_history=history)


def check_single_site(datacenter: Datacenter) -> None:
    """Raise ``Refused`` if ``datacenter`` has a second site."""
    if datacenter.second_site is not None:
        raise _second_site(datacenter)


def _second_site(datacenter: Datacenter) -> Refused:
    return Refused(
        f"datacenter {datacenter.name} can't be saved or resumed: it has a second site, and the "
        "two sites' states would have to match"
    )


def _migrate(datacenter: Datacenter, stores: Stores) -> None:
    """Check all stores, and bring them to the present schemas; empty ones stay so."""
    for name, kind in stores_of(datacenter).items():
        steps = STEPS[kind]
        try:
            schema = schema_of(stores, name)
            if schema > len(steps):
                raise NewerStore(
                    f"store {name} uses schema {schema}, but this version only supports up to "
                    f"{len(steps)}"
                )
            if schema:
                with opening(stores, name, steps, title=name) as connection:
                    connection.close()
        except (FusionError, sqlite3.DatabaseError) as error:
            cause = error.__cause__ or error
            if isinstance(cause, NewerStore | sqlite3.OperationalError | OSError):
                raise cause from None
            raise DamagedStore(f"store {name}: {' '.join(str(cause).split())}") from error


def _open_array(stores: Stores, array: str, successors: Mapping[str, str]) -> ArrayStore:
    if array not in successors:
        return ArrayStore.open(stores, array, _ignore)
    store = LoggedArrayStore.open(
        NodeStores(stores, successors[array]), array, _ignore, logged_store.NAME
    )
    store.write_vrm_generation(0)  # no former VRM is left, and that of the VRM's store may be older
    return store


def _resume_clients(datacenter: Datacenter, stores: Stores, at_s: float, *, anew: bool) -> float:
    """Return the last instant in the log of clients, whose verification may begin ``anew``."""
    try:
        log = ClientLog.open(stores, datacenter.clients, at_s)
    except FusionError as error:
        raise error.__cause__ or error from None
    with closing(log):
        if anew:
            log.begin_verification_anew()
        return float(log.attempts["ended_s"].max(initial=0.0))


def _ignore(_: BaseException) -> None:
    """Leave a failed write to its exception: there is no role to crash."""


def _doubts(findings: Findings, has_clients: bool) -> str:
    """Return the end of the event for stores that may not fit together."""
    why = "its stores are inconsistent" if findings.torn else "the machine has since restarted"
    parts = [f"; {why}, so the last writes and operations before it stopped may be missing"]
    if has_clients:
        parts.append("client verification starts over")
    for what, names in (
        ("volumes without a VM", findings.volumes_without_vm),
        ("VMs with missing volumes, which stay stopped", findings.vms_without_volume),
        ("hibernated VMs with missing memory, which are now stopped", findings.vms_without_memory),
    ):
        if names:
            parts.append(f"{what}: {format_names(names, NAMED)}")
    return "; ".join(parts)
