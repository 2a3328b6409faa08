"""Arrival of a guest with its memory, at a host to which the VM's home array gave it."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import GuestState, request_hand_over
from cluster.roles.agent.migration.memory_digest import MemoryDigest
from cluster.roles.agent.vms.vm_copy import Beginning, VmCopy
from cluster.roles.agent.vms.volume_opening import WantedVm
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from cluster.rpc.v1.network_pb2 import VmPorts
from fusion.errors import InvalidInput, Refused
from fusion.hosts.memory.ram import ReceivedRam
from fusion.hosts.memory.sharing import MemoryOrigin
from fusion.settings.guest_faults import GuestFault
from fusion.settings.migration import HANDOVER_S
from fusion.vms.states import vm_number


@dataclass(frozen=True, slots=True, kw_only=True)
class Arrival:
    """A guest that is to continue on ``host``. ``origin`` names its migration, its image or its
    checkpoint.

    ``activation_s`` is the time to activate its devices, ``memory_origin`` that of a linked clone
    which shares pages with others. ``faulty_for_s`` is the age of the guest's fault, if it has one.
    """

    host: str
    incarnation: int
    wanted: WantedVm
    seed: int
    guest: GuestState
    ram: ReceivedRam | None  # None for a container, which boots
    ports: VmPorts
    origin: str
    activation_s: float = HANDOVER_S
    memory_origin: MemoryOrigin | None = None
    beginning: Beginning = Beginning.ARRIVAL
    faulty_for_s: float = 0.0
    disk_waited_s: float = 0.0


async def resume(arrival: Arrival, until_s: float, context: MigrationContext) -> None:
    """Resume the guest, whose home array has granted a lease until ``until_s``.

    A lease that is missing on another array follows at a renewal; until then the VM is frozen.
    """
    host, vm, spec = arrival.host, arrival.wanted.vm, arrival.wanted.spec
    home, clock = spec.volumes[0].array, context.clock
    leases_s = {array: clock.now() for array in spec.arrays}
    if len(leases_s) > 1:
        opened = await context.opener.open(host, arrival.incarnation, [arrival.wanted])
        leases_s |= opened.until_s[vm]
    leases_s[home] = max(until_s, leases_s[home])
    await clock.sleep(arrival.activation_s)
    copy = VmCopy(host, vm, spec.name, arrival.wanted.epoch, spec.volumes, until_s=leases_s)
    copy.beginning = arrival.beginning
    counters = arrival.guest.counters
    if arrival.beginning is Beginning.WAKE and counters.fault == GuestFault.STUN:
        counters = replace(counters, fault=0)  # an image outlives the fault that would end it
    with context.host_group.change() as fleet:
        fleet.migrations.arrive(
            host,
            vm,
            spec,
            arrival.seed,
            counters,
            faulty_for_s=arrival.faulty_for_s,
            reboots=arrival.ram is None,
        )
        if arrival.disk_waited_s:
            context.disk_timeouts.continue_wait(copy, arrival.disk_waited_s, fleet)
        if arrival.ram is not None:
            ram = arrival.ram.resumed(spec.memory, spec.memory_bytes)
            fleet.memories.keep(host, vm, ram, fleet.now_s)
        if arrival.memory_origin is not None:
            fleet.memories.link(host, vm, arrival.memory_origin)
        context.copies.add(copy)
        context.switches.attach(host, vm, spec.name, arrival.ports)
    context.ledgers.transfer.import_ledger(host, vm, arrival.guest.ledger)
    context.renewals.freeze_expired(clock.now())  # if a lease is missing
    context.renewals.recheck()
    if arrival.ram is not None:
        digest = MemoryDigest(arrival.origin, vm, copy.epoch, arrival.ram.digest())
        context.memory_digests.arrived.append(digest)
    context.background.start(f"announcing {copy}", context.announcements.announce(copy), host=host)


async def read_offer(call: Any, context: MigrationContext, what: str) -> pb.Begin:
    """Return the offer with which ``call`` begins, that of ``what``. Raises ``InvalidInput``."""
    try:
        async with context.clock.timeout(context.silence_s):
            first = await call.read()
    except TimeoutError:
        raise InvalidInput(f"{what} didn't start with an offer in time") from None
    if not isinstance(first, pb.Outgoing) or not first.HasField("begin"):
        raise InvalidInput(f"{what} must start with an offer")
    return first.begin


async def request_offered(begin: pb.Begin, home: str, context: MigrationContext, why: str) -> float:
    """Request the offered VM from its ``home`` array; return the end of the lease on it.

    The array is called until it answers, since a call without an answer may have been granted.
    Raises ``Refused`` if the VM has another owner by then; ``why`` says what that means.
    """
    request = storage_pb2.HandOverRequest(
        host=begin.destination,
        incarnation=begin.destination_incarnation,
        vm_number=vm_number(begin.vm),
        from_epoch=begin.epoch,
        to_epoch=begin.epoch_there,
    )
    reply, sent_s = await request_hand_over(
        context.arrays,
        home,
        request,
        time_limit_s=context.surroundings.renewal_s,
        clock=context.clock,
    )
    if not reply.granted:
        raise Refused(
            f"storage {home} now has VM {begin.vm} at epoch {reply.epoch}, not {begin.epoch}: {why}"
        )
    return sent_s + float(reply.lease_s)
