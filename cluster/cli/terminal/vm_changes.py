"""Changes of a VM that wait for its restart, as text."""

from __future__ import annotations

from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.settings.gpus import gpu_text
from fusion.units import format_count, format_size


def changes_at_restart(vm: vrm.Vm) -> str:
    """Return a phrase such as ``4 vCPUs, 8 GiB of memory``."""
    texts = {
        "vcpus": lambda spec: format_count(spec.vcpus, "vCPU"),
        "memory_bytes": lambda spec: f"{format_size(spec.memory_bytes)} of memory",
        "vnics": lambda spec: format_count(len(spec.vnics), "NIC"),
        "gpu": lambda spec: gpu_text(spec.gpu, shared=spec.gpu_shared),
    }
    change = vm.at_restart
    return ", ".join(texts[path](change.spec) for path in texts if path in change.mask.paths)
