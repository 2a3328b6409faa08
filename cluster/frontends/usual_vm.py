"""New VMs with all that their clients can leave out."""

from __future__ import annotations

from cluster.rpc.v1 import common_pb2
from fusion.units import GIB


def usual_vm(name: str, cluster: str) -> common_pb2.VmSpec:
    """Return a VM with the size and load of those that the command line creates."""
    return common_pb2.VmSpec(
        name=name,
        cluster=cluster,
        vcpus=1,
        vcpu_mhz=2000.0,
        memory_bytes=2 * GIB,
        workload=common_pb2.Workload(constant=common_pb2.Workload.Constant(percent=10.0)),
        ha=True,
    )
