"""The node with the latest records is found in the folder of a run."""

from __future__ import annotations

from pathlib import Path

from cluster.live.actors.stores import LiveStores
from cluster.roles.active_standby.node_state_store import NodeStateStore
from cluster.tools.live_replay.nodes import latest_node
from fusion.policy.active_standby import NodeState, PairRole


def leave(folder: Path, role: PairRole | None, term: int = 0) -> None:
    """Write the stores of a node; without a ``role``, it has only that of the VRM."""
    stores = LiveStores(folder)
    stores.open("vrm").close()
    if role is not None:
        node_states = NodeStateStore.open(stores)
        node_states.set(NodeState(role, term))
        node_states.close()


def test_the_node_that_was_active_last_has_the_latest_records(tmp_path: Path) -> None:
    assert latest_node(tmp_path) is None
    leave(tmp_path / "vrm-1", PairRole.PAIRED, 2)
    assert latest_node(tmp_path) == tmp_path / "vrm-1"
    leave(tmp_path / "vrm-2", PairRole.STANDBY, 2)
    assert latest_node(tmp_path) == tmp_path / "vrm-1"
    leave(tmp_path / "vrm-2", PairRole.ALONE, 3)
    assert latest_node(tmp_path) == tmp_path / "vrm-2"


def test_a_node_that_lost_its_disk_has_no_records(tmp_path: Path) -> None:
    leave(tmp_path / "vrm-1", None)
    leave(tmp_path / "vrm-2", PairRole.ALONE, 3)
    assert latest_node(tmp_path) == tmp_path / "vrm-2"
