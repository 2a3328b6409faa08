"""A launcher under test, with its progress, its datacenter, and checks for remains."""

from __future__ import annotations

import asyncio
import io
import json
import os
import selectors
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any
from unittest import mock

import grpc

from cluster.api.worlds.launcher_process import LAUNCHER, SIMULATED_LAUNCHER
from cluster.cli.main import run
from cluster.live.actors.power import LivePower
from cluster.live.network.network import LiveNetwork
from cluster.live.run import run_state
from cluster.live.run.ports import is_free
from cluster.live.run.processes import processes_of
from cluster.live.run.progress import LaunchProgress, LaunchStep
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.rpc.enumerations import HOST_STATE_OF, VM_STATE_OF
from cluster.rpc.v1 import agent_pb2, agent_pb2_grpc, vrm_pb2, vrm_pb2_grpc
from cluster.system.processes import listed
from fusion.hosts.states import HostState
from fusion.vms.states import VmState
from tests.support.launches import shared_ray
from tests.support.plugins.launch_world import is_simulated

LAUNCH_S = 180.0
SHUTDOWN_S = 60.0


def eventually[T](
    what: str, condition: Callable[[], T], within_s: float = 60.0, every_s: float = 0.1
) -> T:
    """Return the first true result of ``condition``; fail with ``what`` after ``within_s``."""
    deadline = time.monotonic() + within_s
    while not (answer := condition()):
        assert time.monotonic() < deadline, f"{what}: not within {within_s} s"
        time.sleep(every_s)
    return answer


def becomes(
    question: Callable[[], object], expected: object, within_s: float = 60.0, every_s: float = 0.1
) -> None:
    """Wait until ``question`` returns ``expected``; fail with its last result."""
    deadline = time.monotonic() + within_s
    while (answer := question()) != expected:
        assert time.monotonic() < deadline, f"not {expected} within {within_s} s: {answer}"
        time.sleep(every_s)


def free_address() -> str:
    """Return an address with a port of the system's own range, which launchers never choose."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


class Launched:
    """One launcher process, with FUSION_HOME and other variables of its own.

    Its current folder has a package ``cluster``, which no process may import.
    """

    def __init__(self, home: Path, *arguments: str, **variables: str) -> None:
        self.home = home
        inherited = {
            name: value for name, value in os.environ.items() if not name.startswith("RAY_")
        }
        folder = home.parent / "current"
        (folder / "cluster").mkdir(parents=True, exist_ok=True)
        (folder / "cluster" / "__init__.py").write_text("raise ImportError('the wrong package')")
        module = SIMULATED_LAUNCHER if is_simulated() else LAUNCHER
        self.process = subprocess.Popen(
            [sys.executable, "-P", "-m", module, *arguments],
            cwd=folder,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            bufsize=0,  # buffered data would be hidden from select
            start_new_session=True,
            env={**inherited, "FUSION_HOME": str(home), **variables},
        )
        self.progress: list[LaunchProgress] = []

    def until(self, step: LaunchStep, done: int = 0) -> LaunchProgress:
        """Return the first progress that has reached ``step`` and the count ``done``."""
        assert self.process.stdout is not None
        with selectors.DefaultSelector() as selector:
            selector.register(self.process.stdout, selectors.EVENT_READ)
            deadline = time.monotonic() + LAUNCH_S
            while True:
                assert selector.select(deadline - time.monotonic()), f"no {step}: {self.progress}"
                line = self.process.stdout.readline()
                assert line, f"the launcher ended before {step}: {self.progress}"
                progress = LaunchProgress.parse(line.decode())
                self.progress.append(progress)
                if progress.step is step and progress.done >= done:
                    return progress
                assert progress.step is not LaunchStep.FAILED, progress.text

    def failure(self) -> LaunchProgress:
        """Return the last progress of a launch that fails, once the launcher has ended."""
        assert self.process.stdout is not None
        output = self.process.stdout.read()  # communicate() would close the lifeline
        self.process.wait(SHUTDOWN_S)
        progress = [LaunchProgress.parse(line) for line in output.decode().splitlines()]
        assert progress, "the launcher said nothing"
        assert progress[-1].step is LaunchStep.FAILED, progress
        return progress[-1]

    @property
    def state(self) -> RunState:
        (file,) = self.home.glob("*/run.json")
        return run_state.read(file)

    def pid_of(self, name: str) -> int:
        return next(process.pid for process in self.state.processes if process.what == name)

    def kill(self, name: str) -> None:
        """Kill the process of a host, or that of an array, which then starts again."""
        if not is_simulated():
            os.kill(self.pid_of(name), signal.SIGKILL)
        elif name in self.hosts():
            assert self.fusion("host", "crash", name).returncode == 0
        else:
            self.told("chaos", "inject", "array_crash", name, "--for", "1s")

    def hosts(self) -> dict[str, vrm_pb2.Host]:
        """Return the hosts by name, from the VRM's records."""
        query = vrm_pb2.ListHostsQuery()
        answer = self._ask(lambda vrm: vrm.ListHosts(query, timeout=30, wait_for_ready=True))
        return {host.spec.name: host for host in answer.hosts}

    def host_states(self) -> list[str]:
        """Return the states of all hosts, in their order."""
        return [HOST_STATE_OF[host.state].value for host in self.hosts().values()]

    def vm_states(self) -> list[str]:
        query = vrm_pb2.ListVmsQuery()
        answer = self._ask(lambda vrm: vrm.ListVms(query, timeout=30, wait_for_ready=True))
        return [VM_STATE_OF[vm.state].value for vm in answer.vms]

    def held(self) -> dict[str, tuple[str, VmState]]:
        """Return host and state of each VM on hosts in use, by identity; each once."""
        hosts = self.hosts().values()
        in_use = (host for host in hosts if HOST_STATE_OF[host.state] is HostState.NORMAL)
        return asyncio.run(_held({host.address for host in in_use}))

    def _ask[T](self, question: Callable[[vrm_pb2_grpc.VrmStub], Awaitable[T]]) -> T:
        async def ask() -> T:
            async with grpc.aio.insecure_channel(self.state.vrm_address) as channel:
                return await question(vrm_pb2_grpc.VrmStub(channel))

        return asyncio.run(ask())

    def fusion(self, *words: str, **variables: str) -> subprocess.CompletedProcess[str]:
        """Run a command of an operator as a process."""
        return subprocess.run(
            [sys.executable, "-c", "from cluster.cli.entry import main; main()", *words],
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
            env={**os.environ, "FUSION_HOME": str(self.home), **variables},
        )

    def told(self, *words: str) -> Any:
        """Return the JSON output of a command.

        The command runs in this process, because a new process would take half a second for each of
        many calls.
        """
        output, errors = io.StringIO(), io.StringIO()
        home = mock.patch.dict(os.environ, {"FUSION_HOME": str(self.home)})
        with home, redirect_stdout(output), redirect_stderr(errors):
            code = run([*words, "--json"])
        assert code == 0, errors.getvalue()
        return json.loads(output.getvalue())

    def stop(self, number: signal.Signals = signal.SIGTERM) -> int:
        """End the launcher by a signal; return its exit code."""
        self.process.send_signal(number)
        return self.process.wait(SHUTDOWN_S)

    def close(self) -> None:
        """End the launcher if the test has not done so."""
        if self.process.poll() is None:
            self.stop()
        for stream in (self.process.stdin, self.process.stdout):
            if stream is not None:
                stream.close()


@contextmanager
def brought_up(
    folder: Path, *arguments: str, share_ray: bool = True, **variables: str
) -> Iterator[Launched]:
    """Launch in ``folder`` and wait until everything is up; the launcher ends with the block.

    Without ``share_ray`` it has its own Ray, which is slow to start. That is for tests of Ray's
    start and end, and of features that an existing Ray does not support.
    """
    if share_ray:
        variables = {**shared_ray.variables(), **variables}
    launched = Launched(folder / "home", *arguments, **variables)
    try:
        launched.until(LaunchStep.UP)
        yield launched
    finally:
        launched.close()


def power(launched: Launched, order: Callable[[LivePower], Awaitable[int]]) -> int:
    """Send a request to the power control of all hosts, without the VRM; return its result."""

    async def give() -> int:
        network = LiveNetwork(launched.state.addresses.__getitem__)
        try:
            return await order(LivePower(network))
        finally:
            await network.close()

    return asyncio.run(give())


async def _held(addresses: set[str]) -> dict[str, tuple[str, VmState]]:
    found: dict[str, tuple[str, VmState]] = {}
    for address in sorted(addresses):
        async with grpc.aio.insecure_channel(address) as channel:
            stub = agent_pb2_grpc.AgentStub(channel)
            reply = await stub.ListHosts(agent_pb2.ListHostsRequest(), timeout=30)
        for host in reply.hosts:
            for vm in host.vms:
                assert vm.vm not in found, f"{vm.vm} is on {host.name} and on {found[vm.vm][0]}"
                found[vm.vm] = host.name, VM_STATE_OF[vm.state]
    return found


def assert_nothing_is_left(launched: Launched, last: RunState | None) -> None:
    """Check that no process, run file, Ray folder or port of the launch is left."""
    pid = launched.process.pid
    session = [process for process in listed() if process.session == pid]
    assert session == []
    assert list(launched.home.glob("*/run.json")) == []
    if last is None:
        return
    assert processes_of(last) == []
    assert last.ray_folder == "" or not Path(last.ray_folder).exists()
    ports = [int(address.rpartition(":")[2]) for address in last.addresses.values()]
    # The threads of a killed process keep its sockets open for a moment longer.
    becomes(lambda: [port for port in ports if not is_free(port)], [])


def ports_of(processes: Sequence[RecordedProcess]) -> list[str]:
    """Return the local addresses on which ``processes`` listen, as listed by ``ss``."""
    listing = subprocess.run(["ss", "-ltnpH"], capture_output=True, text=True, check=True).stdout
    pids = {f"pid={process.pid}," for process in processes}
    return [line.split()[3] for line in listing.splitlines() if any(pid in line for pid in pids)]


def datacenter_file(folder: Path, name: str, *lines: str, hosts: int = 3, misses: int = 6) -> str:
    """Write a small datacenter with one VM per host; ``lines`` are further keys of the file.

    Hosts count as silent after ``misses`` half seconds, which some take now and then on a busy
    machine.
    """
    file = folder / f"{name}.yaml"
    file.write_text(
        "\n".join(
            (
                f"datacenter: {name}",
                f"heartbeat: {{interval: 500ms, misses: {misses}}}",
                "tick: 500ms",
                "hosts:",
                f'  - {{name: "cna-{{:02d}}", count: {hosts}, sockets: 2, cores: 4, mhz: 2600, '
                "memory: 64GiB}",
                "vms:",
                f'  - {{name: "web-{{:02d}}", count: {hosts}, vcpus: 1, mhz: 2000, memory: 2GiB, '
                "boot: 500ms, ha: false}",
                *lines,
            )
        ),
        encoding="utf-8",
    )
    return str(file)
