"""Construction of the ledgers of an agent."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.vms.ledgers.entry_limits import EntryLimits
from cluster.roles.agent.vms.ledgers.joint_appends import JointAppends
from cluster.roles.agent.vms.ledgers.memories import LedgerMemories
from cluster.roles.agent.vms.ledgers.reader import LedgerReader
from cluster.roles.agent.vms.ledgers.refusals import ArrayRefusals
from cluster.roles.agent.vms.ledgers.requests import LedgerRequests
from cluster.roles.agent.vms.ledgers.transfer import LedgerTransfer
from cluster.roles.agent.vms.ledgers.writer import (
    LedgerWriter,
)
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.runtime.clock import Clock


@dataclass(frozen=True, slots=True)
class Ledgers:
    """The parts of the ledgers that other capabilities of the agent use."""

    memories: LedgerMemories
    limits: EntryLimits
    reader: LedgerReader
    writer: LedgerWriter
    requests: LedgerRequests
    joint_appends: JointAppends
    transfer: LedgerTransfer


def build(
    *,
    host_group: HostGroup,
    copies: VmCopies,
    arrays: ArrayStubs,
    time_limit_s: float,
    clock: Clock,
    background: Background,
) -> Ledgers:
    """Build all parts; ``time_limit_s`` is that of a write."""
    limits = EntryLimits(clock)
    memories = LedgerMemories(host_group=host_group, copies=copies, clock=clock)
    refusals = ArrayRefusals(copies=copies, memories=memories)
    reader = LedgerReader(refusals=refusals, arrays=arrays, background=background)
    writer = LedgerWriter(
        copies=copies,
        memories=memories,
        refusals=refusals,
        limits=limits,
        arrays=arrays,
        time_limit_s=time_limit_s,
        clock=clock,
        background=background,
    )
    memories.added.follow(writer.start)
    copies.resumed.follow(writer.resume)
    requests = LedgerRequests(
        host_group=host_group,
        copies=copies,
        memories=memories,
        reader=reader,
        writer=writer,
        limits=limits,
        clock=clock,
    )
    joint_appends = JointAppends(
        copies=copies,
        memories=memories,
        writer=writer,
        limits=limits,
        arrays=arrays,
        time_limit_s=time_limit_s,
        clock=clock,
        background=background,
    )
    transfer = LedgerTransfer(
        host_group=host_group, copies=copies, memories=memories, writer=writer, clock=clock
    )
    return Ledgers(memories, limits, reader, writer, requests, joint_appends, transfer)
