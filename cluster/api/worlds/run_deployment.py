"""Deployment of a datacenter of this machine's records."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import grpc

from cluster.api import connection
from cluster.api.deployment import Deployment
from cluster.api.errors import Unreachable
from cluster.api.worlds.silence import killed, remedy_of_silence, why_time_waits
from cluster.live.network.addresses import is_loopback
from cluster.live.network.network import LiveNetwork
from cluster.live.run import processes
from cluster.live.run.libvirt_places import LibvirtPlaces
from cluster.live.run.machines import machines_by_party, machines_of
from cluster.live.run.observer_record import observers_of
from cluster.live.run.run_folder import DATACENTER_FILE
from cluster.live.run.run_state import RunState, read
from cluster.live.run.site_gateway import gateway_address
from cluster.live.timing.patience import Patience
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from cluster.programs.places import ProgramPlaces
from cluster.runtime.clock import Clock
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from fusion.base.time_status import TimeStatus
from fusion.errors import FusionError

if TYPE_CHECKING:
    from cluster.live.network.run_files import Wanted
    from cluster.rpc.v1.black_boxes_pb2 import ReadBlackBoxesReply
    from fusion.availability.guest_record.record import GuestRecord
    from fusion.spec import PresentDatacenter


class RunDeployment(Deployment):
    """Reads the files of ``run``. Methods import what only they need, so commands start fast."""

    def __init__(self, run: RunState) -> None:
        self._first = run
        self._folder = Path(run.folder)
        self._spec: tuple[object, PresentDatacenter] | None = None  # after the version of its file

    @property
    def _run(self) -> RunState:
        """The run as it is recorded now, since hosts may have been added; else as it was."""
        with suppress(OSError, FusionError):
            if (present := read(self._first.file)).folder == self._first.folder:
                return present
        return self._first

    def spec(self) -> PresentDatacenter:
        from cluster.live.run.saved_datacenter import file_version, load_datacenter

        version = file_version(self._folder)
        if self._spec is None or self._spec[0] != version:
            self._spec = version, load_datacenter(self._folder)
        return self._spec[1]

    def shared_pools(self) -> list[str]:
        arrays = self._saved_field("arrays")
        if any(datastore.get("pool") for array in arrays for datastore in array["datastores"]):
            with suppress(FusionError):  # another version has written the file
                return super().shared_pools()
        return []

    def check_new_host(self, name: str) -> None:
        from cluster.live.run.file_names import check_names  # most commands do without the model

        check_names(self.spec(), [name])

    def written_keys(self) -> list[str]:
        return self._saved_field("written_keys")

    def _saved_field(self, name: str) -> list[Any]:
        """Return a list of the saved datacenter as plain JSON; empty if it cannot be read.

        For a short command, ``spec`` takes too long: it imports and loads the whole model.
        """
        try:
            return list(json.loads((self._folder / DATACENTER_FILE).read_bytes())[name])
        except OSError, ValueError, KeyError:
            return []

    @property
    def is_running(self) -> bool:
        return processes.alive(self._run.launcher)

    def has_party(self, name: str) -> bool:
        return name in self._run.addresses

    def may_call(self, party: str) -> bool:
        # After the end of a launcher, its ports may belong to others.
        return is_loopback(self._run.addresses.get(party, "")) and self.is_running

    @property
    def time(self) -> Clock:
        return clock_of(self._run)

    @property
    def patience(self) -> Clock:
        return Patience(clock_of(self._run))

    def time_status(self) -> TimeStatus:
        return status_of(clock_of(self._run))

    def why_time_waits(self) -> str:
        return why_time_waits(self._run)

    async def ask_gateways[T](
        self, question: Callable[[grpc.aio.Channel], Awaitable[T]]
    ) -> list[T]:
        run = self._run
        if not self.is_running:
            raise killed(run)
        addresses = filter(None, (run.addresses.get(GATEWAY), gateway_address(run)))
        return [await self._ask_gateway(address, question) for address in addresses]

    async def _ask_gateway[T](
        self, address: str, question: Callable[[grpc.aio.Channel], Awaitable[T]]
    ) -> T:
        network = LiveNetwork(lambda _: address)
        try:
            channel = network.channel(GATEWAY, Plane.SERVICE)
            await asyncio.wait_for(channel.channel_ready(), connection.CONNECT_TIMEOUT_S)
            return await question(channel)
        except TimeoutError:
            raise Unreachable(
                f"the gateway of {self._run.datacenter} at {address} is not responding; "
                f"{remedy_of_silence(self._run, GATEWAY)}"
            ) from None
        finally:
            await network.close()

    async def guest_record(self) -> GuestRecord:
        # Few commands read the record, and only a run on several machines has to gather it.
        if machines_of(self._folder) is None:  # emulated time would not wait for a thread
            from cluster.live.guest_record.folder import read_record

            return read_record(self._folder)
        from cluster.live.network.guest_journals import record_of_run

        return await asyncio.to_thread(record_of_run, self._run)

    async def lags(self) -> list[tuple[float, float]]:
        if not self._run.tls:
            return []
        from cluster.live.network.process_delays import delays_of_processes

        found = await delays_of_processes(self._run, limit_s=1.0)  # a host may hang
        return [(until_s - late_s, until_s) for own in found.values() for until_s, late_s in own]

    def box_files(self, host: str) -> ReadBlackBoxesReply:
        from cluster.live.network.run_files import BOXES, on_all_machines
        from cluster.telemetry.black_boxes.run_folder import read_files

        with self._gathered(on_all_machines(self._run, BOXES), "files") as (folder, found):
            found.MergeFrom(read_files(folder, (host,)))
        return found

    def stored_boxes(self, host: str) -> ReadBlackBoxesReply:
        from cluster.live.network.run_files import stores_of_vrm
        from cluster.telemetry.black_boxes.run_folder import read_stored

        with self._gathered(stores_of_vrm(self._run), "databases") as (folder, found):
            for database in sorted(folder.rglob("vrm.sqlite")):  # two, with a standby
                found.MergeFrom(read_stored(database, (host,)))
        return found

    @contextmanager
    def _gathered(self, wanted: Wanted, what: str) -> Iterator[tuple[Path, ReadBlackBoxesReply]]:
        """Yield a folder with the ``wanted`` files, and a reply that names the missing ones."""
        from tempfile import TemporaryDirectory

        from cluster.live.network.run_files import gather
        from cluster.rpc.v1.black_boxes_pb2 import ReadBlackBoxesReply

        if machines_of(self._folder) is None:
            yield self._folder, ReadBlackBoxesReply()
            return
        with TemporaryDirectory() as folder:
            failures = gather(self._run, wanted, Path(folder)).items()
            missing = [f"the {what} from machine {it} are missing: {why}" for it, why in failures]
            yield Path(folder), ReadBlackBoxesReply(missing=missing)

    def machines(self) -> dict[str, str]:
        return machines_by_party(self._run)

    @property
    def place_of_files(self) -> str:
        return str(self._folder)

    def urls(self) -> dict[str, Any]:
        observers = {f"{name}_url": url for name, url in observers_of(self._run).items()}
        return super().urls() | observers | {"console_url": self._run.console_url or None}

    @property
    def programs_folder(self) -> Path | None:
        return self._folder if ProgramPlaces(self._folder).exist else None

    @property
    def libvirt(self) -> LibvirtPlaces | None:
        return self._run.libvirt
