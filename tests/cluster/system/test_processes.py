"""Processes are started, stopped, found and ended alike on all systems."""

import pickle
import socket
import subprocess
import sys
from contextlib import contextmanager
from multiprocessing import Pipe

import pytest

from cluster.system import children, pipes, processes, sessions, signals
from cluster.system.listeners import SocketTables
from cluster.system.machine import boot_identity
from cluster.system.shared_memory import SharedMemory
from cluster.system.sockets import ignore_closed_connections
from cluster.system.ticks import ticking
from tests.support.systems.laptop import WINE, until


@contextmanager
def running(source):
    """Yield a separated process that runs ``source``, and then echoes its input."""
    echo = "import os, sys\nfor line in sys.stdin: print(os.getpid(), flush=True)"
    command = [sys.executable, "-c", f"{source}\n{echo}"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
    with children.start(command, children.Separation.NO_CTRL_C, **pipes) as process:
        try:
            yield process
        finally:
            children.kill_with_descendants(process)


def answer_of(process):
    process.stdin.write(b"\n")
    return int(process.stdout.readline())


def test_a_child_has_the_pid_of_python_itself():
    with running("") as process:
        assert answer_of(process) == process.pid
        assert processes.look_up(process.pid).program.lower().startswith("python")


def test_one_signal_continues_a_process_that_was_stopped_twice():
    with running("") as process:
        answer_of(process)
        before = processes.status_of(process.pid)
        for _ in range(2):
            signals.send(process.pid, signals.STOP)
        until(lambda: processes.status_of(process.pid).stopped, "the stop")
        signals.send(process.pid, signals.CONTINUE)
        assert answer_of(process) == process.pid
        assert processes.status_of(process.pid) == before


def test_a_stopped_process_is_killed_and_gone_before_its_parent_waits():
    with running("") as process:
        answer_of(process)
        signals.send(process.pid, signals.STOP)
        signals.send(process.pid, signals.KILL)
        until(lambda: processes.status_of(process.pid) is None, "the end")
        process.wait()
        with pytest.raises(ProcessLookupError):
            signals.send(process.pid, signals.KILL)


def test_a_request_to_end_reaches_its_handler():
    source = """
import signal, sys, time
from cluster.system import signals
signal.signal(signals.TERMINATE, lambda *_: sys.exit(7))
signals.accept_termination()
print(flush=True)
while True:
    time.sleep(0.01)
"""
    with running(source) as process:
        process.stdout.readline()
        signals.send(process.pid, signals.TERMINATE)
        assert process.wait() == 7


def test_a_session_has_the_descendants_of_its_leader():
    source = """
import sys
from cluster.system import children, sessions
sessions.begin_session()
assert sessions.leads_session()
print(children.start([sys.executable, "-c", "import time; time.sleep(600)"]).pid, flush=True)
"""
    with running(source) as leader:
        child = int(leader.stdout.readline())
        assert sessions.pids_in_session(leader.pid, processes.listed()) == {leader.pid, child}
    until(lambda: processes.status_of(child) is None, "the end of the child")


def test_a_new_process_shares_memory_and_a_pipe():
    source = """
import pickle
from cluster.system.pipes import pipe_to_parent
pipe = pipe_to_parent()
memory = pickle.loads(pipe.recv_bytes())
memory.bytes[1] = memory.bytes[0] + 1
"""
    memory = SharedMemory(2)
    memory.bytes[0] = 41
    process, pipe = pipes.start_with_pipe([sys.executable, "-c", source], memory.descriptors)
    with process, pipe:
        pipe.send_bytes(pickle.dumps(memory))
        with pytest.raises((EOFError, BrokenPipeError)):
            pipe.recv()
    assert memory.bytes[1] == 42


def test_more_pipes_are_awaited_than_windows_takes_at_once():
    ours, theirs = zip(*(Pipe() for _ in range(70)), strict=True)
    assert pipes.readable(ours, 0.0) == []
    for number in (3, 69):
        pipes.send_whole(theirs[number], b"done")
    assert pipes.readable(ours, 60.0) == [ours[3], ours[69]]


def test_all_processes_have_one_identity_of_the_boot():
    source = "from cluster.system.machine import boot_identity; print(boot_identity(), flush=True)"
    with running(source) as process:
        assert process.stdout.readline().decode().split() == [boot_identity()]
    assert boot_identity() not in (sys.platform, f"{sys.platform}-0")


def test_ticks_interrupt_work_that_never_waits():
    ticks = []

    def tick():
        ticks.append(1)
        if len(ticks) == 2:
            raise TimeoutError

    with pytest.raises(TimeoutError), ticking(0.02, 0.02, tick):
        while True:
            pass


def test_a_port_in_use_is_listed_and_cannot_be_bound_again():
    source = """
import socket
server = socket.create_server(("127.0.0.1", 0))
print(server.getsockname()[1], flush=True)
"""
    with running(source) as process, socket.socket() as second:
        port = int(process.stdout.readline())
        listed = list(map(str, SocketTables().listeners_of(process.pid)))
        assert listed == ([] if WINE else [f"127.0.0.1:{port}"])
        ignore_closed_connections(second)
        with pytest.raises(OSError):
            second.bind(("127.0.0.1", port))
