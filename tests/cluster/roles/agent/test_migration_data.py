"""Pages with real content: made, sent and compared, for all pages or a sample."""

from __future__ import annotations

import math
from dataclasses import replace

import grpc
import numpy as np
import pytest
from google.protobuf.message import DecodeError
from hypothesis import given
from hypothesis import strategies as st

from cluster.roles.agent.migration import codec, pages
from cluster.roles.agent.migration.framing import Data, framed, receive_over, unframed
from cluster.roles.agent.migration.handover import GuestState
from cluster.roles.agent.migration.pages import PageReader, PageWriter, sampled
from cluster.rpc.convert import vm_to_message
from cluster.rpc.enumerations import COMPRESSIONS
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.runtime.network import Plane
from cluster.simulated.network.network import SimulatedNetwork
from cluster.simulated.network.wires import Quality
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.fleet.vm_counters import VmCounters
from fusion.hosts.memory.profiles import PROFILES
from fusion.hosts.memory.ram import GuestRam, PageBatch
from fusion.migration.page_cost import cost_of
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content, GuestMemory, Mix, WriteSet
from fusion.settings.migration import Compression, MigrationSettings
from fusion.spec import VmSpec
from fusion.vms.states import VmState
from tests.support.migration.agent_migration_world import (
    DESTINATION,
    EPOCH,
    MOVED,
    SOURCE,
    STAYED,
    THERE,
    VM,
    MigrationWorld,
    busy_vm,
    migrating,
    migration_host,
)
from tests.support.worlds.virtual_time import in_virtual_time

MEMORY = GuestMemory("small", 0.25, Mix(), (WriteSet(1 << 20, 1 << 20),))
MEMORY_BYTES = 16 << 20
SEED = 7
ONE_PAGE = pb.Pages(
    group=[1], version=[1], pages=[1], data_pages=[1], compression=COMPRESSIONS[Compression.NONE]
)
ZERO = CONTENTS.index(Content.ZERO)


def small_vm() -> VmSpec:
    return replace(busy_vm(), memory_bytes=MEMORY_BYTES, memory=MEMORY)


def settings(compression: Compression) -> MigrationSettings:
    return MigrationSettings(compression=compression)


def all_pages() -> PageBatch:
    return GuestRam(MEMORY, MEMORY_BYTES).take_all()


# --- over the wire


@pytest.mark.parametrize("compression", list(Compression))
def test_every_page_is_compared_if_the_sample_is_all(compression: Compression) -> None:
    async def scenario() -> None:
        async with migrating(MigrationWorld(sample=1.0)) as world:
            await world.migrate(small_vm(), settings=settings(compression))
            outcome = await world.outcome()
            assert outcome.phase == MOVED
            assert outcome.zero_pages == 0.25 * MEMORY_BYTES / PAGE_BYTES
            sent_pages = outcome.raw_bytes / PAGE_BYTES
            assert outcome.checked_pages == sent_pages - outcome.zero_pages

    in_virtual_time(scenario())


def test_pages_damaged_in_transit_end_the_migration(monkeypatch: pytest.MonkeyPatch) -> None:
    def damaged(packed: Data, compression: Compression, size_bytes: int) -> Data:
        data = bytearray(codec.unpack(packed, compression, size_bytes).view)
        data[len(data) // 2] ^= 1
        return Data(bytes(data), 0)

    async def scenario() -> None:
        async with migrating(MigrationWorld(sample=0.01)) as world:
            with monkeypatch.context() as patched:
                patched.setattr(pages, "codec", replace_unpack(damaged))
                await world.migrate(small_vm())
                outcome = await world.outcome()
            assert (outcome.phase, outcome.epoch) == (STAYED, EPOCH)
            assert "corrupted in transit" in outcome.reason
            assert world.states_at(world.agent) == {VM: VmState.RUNNING}
            await world.settled()
            assert not world.expected_bytes()
            await world.migrate(small_vm(), migration="m-2")
            assert (await world.outcome("m-2")).epoch == THERE

    in_virtual_time(scenario())


def test_a_network_below_its_nominal_rate_causes_no_timeout() -> None:
    """One message takes longer than the usual limit of silence."""
    hosts = [
        replace(migration_host(name), migration_bps=math.inf) for name in (SOURCE, DESTINATION)
    ]

    async def scenario() -> None:
        world = MigrationWorld(sample=1.0, hosts=hosts[:1], destinations=hosts[1:])
        async with migrating(world):
            link = ("chassis-1", DESTINATION, Plane.MIGRATION)
            world.fabric.wires.shape(*link, Quality(bandwidth_bps=10e6))
            await world.migrate(small_vm(), settings=settings(Compression.NONE))
            outcome = await world.outcome()
            assert outcome.phase == MOVED, outcome.reason
            assert outcome.elapsed_s > 2 * world.agent.migrations._context.silence_s

    in_virtual_time(scenario())


@pytest.mark.parametrize(
    ("strange", "why"),
    [
        ([pb.Outgoing(data=b"of no pages")], "data arrived without its pages"),
        ([pb.Outgoing(pages=ONE_PAGE)] * 2, "without its page data"),
        (
            [pb.Outgoing(pages=ONE_PAGE), pb.Outgoing(data=b"of no page")],
            "10 bytes instead of 4096",
        ),
        ([pb.Outgoing()], "unexpected message in a migration: nothing"),
    ],
)
def test_invalid_messages_of_a_source_leave_no_copy(strange: list[pb.Outgoing], why: str) -> None:
    async def scenario() -> None:
        async with migrating(MigrationWorld()) as world:
            call = receive_over(SimulatedNetwork(world.fabric, "somebody").channel(DESTINATION))()
            begin = pb.Begin(
                migration="m-7",
                source="somebody",
                destination=DESTINATION,
                destination_incarnation=1,
                vm="i-00000007",
                spec=vm_to_message(small_vm()),
            )
            await call.write(pb.Outgoing(begin=begin))
            assert isinstance(await call.read(), pb.Incoming)
            assert world.expected_bytes() == MEMORY_BYTES
            for message in strange:
                await call.write(message)
            with pytest.raises(grpc.aio.AioRpcError) as failure:
                await call.read()
            assert why in (failure.value.details() or "")
            await world.settled_there()
            assert not world.expected_bytes()

    in_virtual_time(scenario())


def replace_unpack(unpack: object) -> object:
    """Return the codec with another ``unpack``."""

    class Codec:
        pack = staticmethod(codec.pack)

    Codec.unpack = staticmethod(unpack)  # type: ignore[attr-defined, arg-type]
    return Codec


# --- messages


def send(writer: PageWriter, part: PageBatch, reader: PageReader) -> None:
    """Let ``reader`` read the messages of ``writer`` for ``part``, with exactly their data."""
    pages, data, _ = writer.write(1, part)
    reader.read(pages)
    for each in data:
        assert reader.awaits_data
        heard = unframed(each)
        assert isinstance(heard, Data)
        reader.compare(heard)
    assert not reader.awaits_data


@pytest.mark.parametrize("sample", [0.0, 0.01, 0.3, 1.0])
@pytest.mark.parametrize("compression", list(Compression))
def test_written_pages_can_be_read(compression: Compression, sample: float) -> None:
    writer, reader = PageWriter(SEED, compression, sample), PageReader(SEED, MEMORY, MEMORY_BYTES)
    taken = all_pages()
    for part in taken.split(writer.pages_at_most(3 << 20)):
        send(writer, part, reader)
    assert reader.ram.complete
    assert reader.ram.digest() == GuestRam(MEMORY, MEMORY_BYTES).digest()
    filled = int(taken.pages[taken.content != ZERO].sum())
    assert sample * filled <= reader.checked_pages <= sample * filled + 20


def test_pages_of_another_version_are_detected() -> None:
    writer, reader = PageWriter(SEED, Compression.NONE, 1.0), PageReader(8, MEMORY, MEMORY_BYTES)
    with pytest.raises(Refused, match="corrupted in transit"):
        send(writer, all_pages(), reader)


@pytest.mark.parametrize(
    ("data_pages", "data"),
    [([1, 1], bytes(2 * PAGE_BYTES)), ([2], b"short"), ([1], b"much" * 2000)],
)
def test_data_that_does_not_fit_its_pages_is_refused(data_pages: list[int], data: bytes) -> None:
    message = pb.Pages(
        group=[0],
        version=[1],
        pages=[2],
        compression=COMPRESSIONS[Compression.NONE],
        data_pages=data_pages,
    )
    reader = PageReader(SEED, MEMORY, MEMORY_BYTES)
    with pytest.raises(FusionError):
        reader.read(message)
        reader.compare(Data(data, 0))


def test_the_size_of_a_message_follows_the_compression_of_its_sample() -> None:
    part = all_pages()
    for compression in (Compression.LZ4, Compression.ZSTD):
        figured = cost_of(part, compression).wire_bytes
        _, data, whole = PageWriter(SEED, compression, 1.0).write(1, part)
        _, _, sampled_cost = PageWriter(SEED, compression, 0.2).write(1, part)
        assert whole.wire_bytes == pytest.approx(figured, rel=0.15)
        assert sampled_cost.wire_bytes == pytest.approx(whole.wire_bytes, rel=0.15)
        data_bytes = sum(map(len, data))
        assert data_bytes < whole.wire_bytes < data_bytes + 9 * part.total_pages + 1


@pytest.mark.parametrize("compression", [Compression.LZ4, Compression.ZSTD])
def test_a_hundredth_of_a_guest_compresses_like_all_of_it(compression: Compression) -> None:
    taken = GuestRam(PROFILES["web-server"].of(1 << 30), 1 << 30).take_all()
    writer = PageWriter(SEED, compression, 0.01)
    parts = taken.split(writer.pages_at_most(math.inf))
    packed_bytes = sum(writer.write(1, part)[-1].wire_bytes for part in parts)
    assert packed_bytes == pytest.approx(cost_of(taken, compression).wire_bytes, rel=0.03)


@given(
    st.lists(st.tuples(st.integers(1, 600), st.integers(0, len(CONTENTS) - 1)), min_size=1),
    st.floats(0.0, 1.0),
)
def test_a_sample_has_the_requested_share(rows: list[tuple[int, int]], share: float) -> None:
    counts = np.array([count for count, _ in rows])
    contents = np.array([code for _, code in rows], dtype=np.int8)
    made = sampled(counts, contents, share)
    filled = int(counts[contents != ZERO].sum())
    assert (made <= counts).all()
    assert not made[contents == ZERO].any()
    assert (made >= 0).all()
    assert share * filled - 1e-6 <= made.sum() < share * filled + 1


@given(st.lists(st.binary(max_size=300), max_size=4))
def test_framed_data_equals_the_output_of_protobuf(pieces: list[bytes]) -> None:
    serialised = framed(pieces)
    assert pb.Outgoing.FromString(serialised) == pb.Outgoing(data=b"".join(pieces))
    heard = unframed(serialised)
    assert isinstance(heard, Data)
    assert bytes(heard.view) == b"".join(pieces)


@given(st.binary(max_size=40) | st.builds(bytes.__add__, st.just(b"*"), st.binary(max_size=40)))
def test_other_messages_are_read_by_protobuf(garbage: bytes) -> None:
    try:
        whole = pb.Outgoing.FromString(garbage)
    except DecodeError:
        with pytest.raises(DecodeError):
            unframed(garbage)
    else:
        heard = unframed(garbage)
        if isinstance(heard, Data):
            assert bytes(heard.view) == whole.data
        else:
            assert heard == whole


@given(st.floats(0, 1e12), st.floats(0, 1e9), st.floats(0, 8), st.binary(max_size=99))
def test_the_state_of_a_guest_arrives_as_it_was(
    used_mhz_s: float, ready_s: float, added_load: float, ledger: bytes
) -> None:
    state = GuestState(VmCounters(used_mhz_s, ready_s, added_load), ledger)
    assert GuestState.unpacked(state.packed()) == state


def test_an_invalid_state_is_refused() -> None:
    with pytest.raises(InvalidInput, match="invalid guest state"):
        GuestState.unpacked(b"short")
