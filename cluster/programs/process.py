"""Handle of the supervisor's process, for the launcher, simulation or experiment that owns it."""

from __future__ import annotations

import asyncio
import math
import subprocess
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import asdict
from pathlib import Path

from cluster.files.datacenter_json import to_text
from cluster.programs.client import SupervisorClient, SupervisorGone
from cluster.programs.messages import FromOwner, TimeMessage
from cluster.programs.publishing import listen_at
from cluster.runtime import wall_clock
from cluster.runtime.children import python_command
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.lanes import Lane
from fusion.errors import Refused
from fusion.programs.disk_faults import impaired_paths
from fusion.programs.facts import ListedVm
from fusion.programs.published import Published
from fusion.spec import Datacenter, PresentDatacenter

#: Time for which a launch waits until its programs are ready.
READY_WITHIN_S = 60.0

#: Time between SIGTERM and SIGKILL.
_GRACE_S = 10.0

#: Interval at which ``watch`` checks that the process lives.
_POLL_S = 0.25


class SupervisorProcess:
    """Starts the supervisor of real programs, and sends it the time, the VMs and the faults.

    The supervisor's standard input is a pipe to which nothing is written. The kernel closes that
    pipe when this process dies, even by SIGKILL. The supervisor then ends, and leaves no program
    behind. Its standard output has one line: ``ready``, or the reason why it cannot start.

    Call ``check_programs`` first. ``variables`` replace the environment of this process.

    Raises ``Refused`` if it cannot start.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        run_folder: Path,
        published: Sequence[Published] = (),
        variables: dict[str, str] | None = None,
    ) -> None:
        self.client = SupervisorClient(run_folder)
        places = self.places = self.client.places
        places.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        places.datacenter.write_text(to_text(datacenter), encoding="utf-8")
        command = python_command("cluster.programs.main", str(places.run_folder))
        with places.errors.open("wb") as errors, ExitStack() as held:
            # The supervisor has a network namespace of its own. So published ports are opened here,
            # and it inherits their sockets.
            ports = {held.enter_context(listen_at(it)).fileno(): it.target for it in published}
            self._process = subprocess.Popen(
                [*command, *(f"{descriptor}={target}" for descriptor, target in ports.items())],
                pass_fds=[*ports],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                text=True,
                env=variables,
                process_group=0,  # Ctrl-C reaches only this process, which shuts down in order
            )
        self.pid = self._process.pid
        try:
            assert self._process.stdout is not None
            if (line := self._process.stdout.readline().strip()) != "ready":
                raise Refused(
                    f"the program supervisor failed to start: {line or self._last_error()}"
                )
            self._feed = self.client.open("owner")
        except BaseException:
            self._end()
            raise

    def set_time(
        self, at_s: float, *, paused: bool, waited_s: float, until_s: float = math.inf
    ) -> None:
        """Send the present instant; see ``EmulatedClock``."""
        wall_s = wall_clock.monotonic()
        now = TimeMessage(
            at_s=at_s, wall_s=wall_s, until_s=until_s, paused=paused, waited_s=waited_s
        )
        self._send({"time": now})

    def set_inventory(self, vms: Iterable[ListedVm]) -> None:
        """Send all VMs that the VRM has."""
        self._send({"inventory": [*vms]})

    def confirm_inventory(self, wall_s: float) -> None:
        """Confirm that the VRM had exactly the VMs last sent, at or after a monotonic instant."""
        self._send({"inventory_true_s": wall_s})

    def set_lanes(self, lanes: Iterable[Lane], due_wall_s: float) -> None:
        """Send all faults of the service plane, as they are since a monotonic instant."""
        self._send({"lanes": ([asdict(lane) for lane in lanes], due_wall_s)})

    def set_storage_faults(self, active: Sequence[Fault], datacenter: PresentDatacenter) -> None:
        """Send the hosts whose storage the ``active`` faults stall or delay."""
        hosts = {host for each in active for host, _ in impaired_paths(each, datacenter, active)}
        self._send({"impaired_hosts": [*hosts]})

    def confirm_faults(self, wall_s: float) -> None:
        """Confirm that all faults from before a monotonic instant have been sent."""
        self._send({"faults_sent_s": wall_s})

    def wait_until_ready(self) -> str:
        """Wait for the programs of VMs that are on; return a message on those that are not ready.

        Raises ``SupervisorGone``, also when another thread closes it.
        """
        return str(self.client.ask("wait-until-ready", timeout_s=READY_WITHIN_S))

    async def watch(self) -> None:
        """Wait until the supervisor has ended, and then raise ``SupervisorGone``."""
        while True:
            self.check()
            await asyncio.sleep(_POLL_S)

    def _send(self, message: FromOwner) -> None:
        with suppress(SupervisorGone):  # ``check`` reports that
            self._feed.send(message)

    def check(self) -> None:
        """Raise ``SupervisorGone`` if the supervisor has ended."""
        if (code := self._process.poll()) is not None:
            how = f"signal {-code}" if code < 0 else self._last_error() or f"exit code {code}"
            raise SupervisorGone(
                f"the program supervisor exited ({how}), and all programs stopped with it"
            )

    def close(self) -> None:
        """End the supervisor, and return once all programs are gone."""
        self._end()
        self._feed.close()

    def _end(self) -> None:
        if self._process.stdout is None or self._process.stdout.closed:
            return  # an earlier call has ended it
        self._process.terminate()
        try:
            self._process.communicate(timeout=_GRACE_S)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.communicate()

    def _last_error(self) -> str:
        """Return the last line of the supervisor's standard error."""
        with suppress(OSError):
            return self.places.errors.read_text(errors="replace").strip().rpartition("\n")[2]
        return ""
