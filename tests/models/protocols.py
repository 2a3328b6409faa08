"""All models, by name."""

from __future__ import annotations

from tests.models.clones import Clones
from tests.models.engine import Model
from tests.models.fault_tolerance import FaultTolerance
from tests.models.hibernation import Hibernation
from tests.models.layers import Layers
from tests.models.moves import Moves
from tests.models.shared_volumes import SharedVolumes
from tests.models.sites import Sites
from tests.models.snapshots import Snapshots
from tests.models.volumes import Volumes
from tests.models.vrm_pair import VrmPair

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
