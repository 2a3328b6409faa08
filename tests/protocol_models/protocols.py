"""All models, by name."""

from __future__ import annotations

from tests.protocol_models.clones import Clones
from tests.protocol_models.engine import Model
from tests.protocol_models.fault_tolerance import FaultTolerance
from tests.protocol_models.hibernation import Hibernation
from tests.protocol_models.layers import Layers
from tests.protocol_models.moves import Moves
from tests.protocol_models.shared_volumes import SharedVolumes
from tests.protocol_models.sites import Sites
from tests.protocol_models.snapshots import Snapshots
from tests.protocol_models.volumes import Volumes
from tests.protocol_models.vrm_pair import VrmPair

PROTOCOLS: dict[str, type[Model]] = {
    "fault-tolerance": FaultTolerance,
    "hibernation": Hibernation,
    "snapshots": Snapshots,
    "layers": Layers,
    "clones": Clones,
    "volumes": Volumes,
    "moves": Moves,
    "shared-volumes": SharedVolumes,
    "vrm-pair": VrmPair,
    "sites": Sites,
}
