"""Stores of a resume, which a relay fetches from the machine of the launcher."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

from cluster.live.actors.stores import LiveStores
from cluster.live.network.run_files import gather
from cluster.live.run.run_state import RunState
from cluster.roles.active_standby import node_state_store
from cluster.roles.active_standby.node_state_store import NodeStateStore
from cluster.system.machine import boot_identity
from fusion.errors import FusionError


def take_stores(run: RunState, machine: str, pattern: str) -> None:
    """Copy the stores that match ``pattern`` from ``machine``. Raises ``FusionError``."""
    folder = Path(run.folder)
    try:
        failure = gather(run, {machine: [pattern]}, folder).get(machine)
    except OSError as error:
        failure = str(error)
    if failure:
        raise FusionError(f"the stores needed to resume can't be copied from {machine}: {failure}")
    for file in folder.glob(pattern):
        if file.stem == node_state_store.NAME:
            # Otherwise the node would take this machine for its own after a power failure.
            with closing(NodeStateStore.open(LiveStores(file.parent))) as store:
                store.set_boot(boot_identity())
