"""Construction of the parts for datastores."""

from __future__ import annotations

from functools import partial

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.datastores.orders import DatastoreOrders
from cluster.roles.vrm.datastores.procedure import LayoutArrays, LayoutProcedure
from cluster.roles.vrm.datastores.service import DatastoresService
from cluster.roles.vrm.volumes.repetition import Repetition
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter
from fusion.storage.catalog import Catalog
from fusion.storage.growth import users_of


def build(core: Core, agents: Agents, datacenter: LaunchedDatacenter, network: Network) -> None:
    """Build the parts, after those for volumes."""
    log, published = agents.datastores, core.published
    procedure = LayoutProcedure(
        core,
        log=log,
        arrays=agents.arrays,
        layouts=LayoutArrays(network, limit_s=datacenter.renewal_s),
        repetition=Repetition(core, retry_s=datacenter.renewal_s),
    )
    volumes = published.part(VolumeLog)
    orders = DatastoreOrders(core, log=log, volumes=volumes, procedure=procedure)
    published.serve(DatastoresService(core, orders))
    published.show(log, procedure)
    text = "Size of an array's devices that are not assigned to a datastore"
    free = partial(_free_bytes, log.catalog)
    published.gauge("fusion_vrm_free_device_bytes", text, free, "array")
    text = "Datastores that don't accept new volumes"
    published.gauge("fusion_vrm_closed_datastores", text, lambda: len(log.catalog.closed))


def _free_bytes(catalog: Catalog) -> dict[str, int]:
    free = {}
    for name, array in catalog.arrays.items():
        users = users_of(array)
        free[name] = sum(each.size_bytes for each in array.devices if each.name not in users)
    return free
