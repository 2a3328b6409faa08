"""Construction of exports and imports."""

from __future__ import annotations

from cluster.network import Network
from cluster.vrm.agents.agents import Agents
from cluster.vrm.agents.array_client import HomeArrayClient
from cluster.vrm.core import Core
from cluster.vrm.networks.build import Networks
from cluster.vrm.snapshots.snapshots import VmSnapshots
from cluster.vrm.transfers.clients import TransferArrays
from cluster.vrm.transfers.exports import VmExports
from cluster.vrm.transfers.imports import VmImports
from cluster.vrm.transfers.service import VmTransfersService
from cluster.vrm.transfers.translation import Translation
from cluster.vrm.vms.build import VmParts
from fusion.networks.switching.config import NetworkConfig
from fusion.spec import Datacenter


def build(
    core: Core,
    agents: Agents,
    datacenter: Datacenter,
    network: Network,
    *,
    networks: Networks,
    vms: VmParts,
    snapshots: VmSnapshots,
) -> None:
    """Build the parts. Exports read snapshots that they take with ``snapshots``."""
    contents = TransferArrays(
        network, core.clock, limit_s=datacenter.lease_s, retry_s=datacenter.renewal_s
    )

    def network_config() -> NetworkConfig | None:
        return networks.switch.configuration.config if networks.switch is not None else None

    exports = VmExports(
        core,
        datacenter.name,
        snapshots=snapshots,
        arrays=contents,
        locks=agents.arrays,
    )
    imports = VmImports(
        core,
        translation=Translation(core.inventory, agents.arrays.array_of, network_config),
        volumes=vms.volumes,
        arrays=agents.arrays,
        homes=HomeArrayClient(datacenter.arrays, network, limit_s=datacenter.renewal_s),
        contents=contents,
        check_cards=networks.check_cards,
    )
    core.published.serve(VmTransfersService(core.inventory, exports, imports))
