"""A launcher that starts only a ``FakeVrm``.

``CLI_LAUNCH`` selects the course of the launch, ``CLI_OBSERVERS`` the address of a Prometheus that
it reports as started.
"""

from __future__ import annotations

import json
import os
import signal
import sys
import threading
import time
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from cluster.live.run import processes
from cluster.live.run.progress import LaunchProgress, LaunchStep
from cluster.live.run.run_state import RunState
from cluster.live.servers import login


def tell(progress: LaunchProgress) -> None:
    sys.stdout.write(progress.line())
    sys.stdout.flush()


def watch_lifeline(stop: threading.Event) -> None:
    sys.stdin.read()
    stop.set()


def main() -> int:
    manner = os.environ.get("CLI_LAUNCH", "up")
    (Path(os.environ["FUSION_HOME"]) / "arguments.json").write_text(json.dumps(sys.argv[1:]))
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    if manner == "refused":
        tell(LaunchProgress(LaunchStep.FAILED, text="hosts[0].memory: no\nvms: no", refused=True))
        return 2
    if manner == "dies":
        print("Traceback\nOSError: something unheard of", file=sys.stderr)
        return 7
    if manner == "shot":
        print("some library: a warning", file=sys.stderr, flush=True)
        os.kill(os.getpid(), signal.SIGKILL)
    print("a library says hello", flush=True)
    tell(LaunchProgress(LaunchStep.RAY, 0, 1, "starting Ray"))
    if manner == "broken":
        tell(LaunchProgress(LaunchStep.FAILED, text="host cna-02 failed to start"))
        return 1
    with ExitStack() as stack:
        port = 1  # without a server, since no call is made
        if manner == "up":
            from tests.support.commands.cli_vrm import (
                ServedVrm,  # imported here, since that takes long
            )

            port = stack.enter_context(ServedVrm()).port
        state = RunState(
            datacenter="demo",
            folder=str(Path(os.environ["FUSION_HOME"]) / "demo" / "run-1"),
            launcher=processes.identify(os.getpid(), "launcher"),
            phase="launching",
            launched_at=time.time(),
            addresses={"vrm": f"127.0.0.1:{port}"},
            metrics_urls={"vrm": "http://127.0.0.1:17001/metrics"},
            observers={"prometheus": url} if (url := os.environ.get("CLI_OBSERVERS")) else {},
        )
        if "--api" in sys.argv:
            login.write(Path(state.folder))
            state = replace(state, api_url="https://127.0.0.1:7443")
        state.save()
        tell(LaunchProgress(LaunchStep.RAY, 1, 1, "Ray is up"))
        tell(LaunchProgress(LaunchStep.VRM, 1, 1))
        tell(LaunchProgress(LaunchStep.HOSTS, 1, 2))
        if manner != "hangs":
            tell(LaunchProgress(LaunchStep.HOSTS, 2, 2))
            few = manner == "short"
            tell(LaunchProgress(LaunchStep.VMS, 2 if few else 3, 3))
            tell(
                LaunchProgress(
                    LaunchStep.UP,
                    1,
                    1,
                    "VMs of web: no host fits one of them" if few else "up after 1 s",
                )
            )
        if manner == "killed":
            os.kill(os.getpid(), signal.SIGKILL)
        if "--detach" not in sys.argv:
            threading.Thread(target=watch_lifeline, args=(stop,), daemon=True).start()
        stop.wait()
        state.remove()
    return 0


if __name__ == "__main__":
    sys.exit(main())
