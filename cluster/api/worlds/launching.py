"""Launch of a datacenter in real processes, which ends with its driver or with this process."""

from __future__ import annotations

import json
import warnings
from collections.abc import Sequence
from contextlib import ExitStack, closing
from dataclasses import replace

from cluster.api.grpc_process import prepare_grpc
from cluster.api.sources import Beginning
from cluster.api.worlds.launcher_process import launcher_arguments, program_arguments
from cluster.api.worlds.loop_thread import LoopThread
from cluster.api.worlds.remote_driver import RemoteDriver
from cluster.api.worlds.site_launcher import SiteLaunchers
from cluster.files.datacenter.ignored_faults import log_ignored_faults, note_on_faults
from cluster.files.datacenter.resolved import resolved_text
from cluster.live.run.progress import UP_AFTER
from cluster.system.features import Feature
from cluster.system.scratch_folder import scratch_folder
from fusion.errors import FusionError


def launched(
    beginning: Beginning, *, speed: float | None, ray_address: str | None, observe: bool
) -> RemoteDriver:
    """Return the driver of a new datacenter once that is up. Raises ``FusionError``."""
    prepare_grpc()
    notes: list[str] = []
    with ExitStack() as held:
        source, further = _source(beginning, speed, held)
        arguments = launcher_arguments(
            source,
            speed=speed,
            ray_address=ray_address,
            datasets=beginning.datasets,
            policy=beginning.policy if isinstance(beginning.source, str) else None,
            observe=observe,
            netns=False,
            detach=False,
            api=True,
            libvirt=Feature.LIBVIRT.is_available,
        )
        arguments += program_arguments(beginning.run_programs, beginning.publish)
        launcher = SiteLaunchers([*arguments, *further], detached=False, warn=notes.append)
        held.callback(launcher.end)
        with closing(LoopThread()) as thread:
            message = thread.run(_until_up(launcher))
        if not message.startswith(UP_AFTER):  # the warning points to the caller of ``launch``
            warnings.warn(message, RuntimeWarning, stacklevel=3)
        if (run := launcher.run()) is None:
            raise FusionError("the datacenter was shut down just as its launch finished")
        if note_on_faults(run.datacenter) in run.notes:
            log_ignored_faults()
        return RemoteDriver(run, held.pop_all().close)


def _source(
    beginning: Beginning, speed: float | None, held: ExitStack
) -> tuple[str, Sequence[str]]:
    """Return the launcher's source, and its options that belong to that."""
    if beginning.saved_state is not None:
        return "", [f"--resume={beginning.saved_state}"]
    datacenter = beginning.described()  # mistakes are raised before a process starts
    beginning.check_programs(datacenter if speed is None else replace(datacenter, speed=speed))
    if isinstance(beginning.source, str):
        return beginning.source, ["--replace", json.dumps(beginning.replaced)]
    file = held.enter_context(scratch_folder()) / f"{datacenter.name}.yaml"
    file.write_text(resolved_text(datacenter), encoding="utf-8")
    return str(file), []


async def _until_up(launcher: SiteLaunchers) -> str:
    """Return the last message of the launch."""
    message = ""
    async for progress in launcher.progress():
        message = progress.text
    return message
