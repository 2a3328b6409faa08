"""Construction of changes of the devices and the size of running VMs."""

from __future__ import annotations

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hot_plug.cards import CardOrders
from cluster.roles.vrm.hot_plug.gpus import GpuOrders
from cluster.roles.vrm.hot_plug.scaler import AutoScaler
from cluster.roles.vrm.hot_plug.service import DevicesService
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.vms.configuration import VmConfiguration
from cluster.telemetry.metrics.vrm_gpus import gpus_in_use


def build(
    core: Core,
    configuration: VmConfiguration,
    switch: DistributedSwitch | None,
    resync: HostResync,
) -> AutoScaler:
    """Return the part that gives busy VMs more vCPUs."""
    gpus = GpuOrders(core.inventory, configuration)
    cards = CardOrders(core, configuration, switch)
    core.published.serve(DevicesService(core, cards, gpus))
    core.published.metrics(gpus.in_use, gpus_in_use)
    return AutoScaler(core, configuration, resync)
