"""Metrics of protected VMs, as recorded by the VRM."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from prometheus_client.core import Metric


@dataclass(frozen=True, slots=True)
class ProtectedVm:
    """A VM that is to have a standby. Times are 0 while it has none."""

    vm: str
    vm_name: str
    protected: bool
    wanted_interval_s: float
    interval_s: float
    delay_s: float
    pause_s: float
    sent_bytes_s: float
    takeovers: int


_FIGURES: tuple[tuple[str, str, Callable[[ProtectedVm], float]], ...] = (
    (
        "fusion_vrm_vm_protected",
        "1 if the VM has a fully synced standby, 0 if FT is on but it has none",
        lambda each: each.protected,
    ),
    (
        "fusion_vrm_pair_wanted_interval_seconds",
        "The VM's configured checkpoint interval (emulated seconds)",
        lambda each: each.wanted_interval_s,
    ),
    (
        "fusion_vrm_pair_interval_seconds",
        "The VM's actual checkpoint interval (emulated seconds)",
        lambda each: each.interval_s,
    ),
    (
        "fusion_vrm_pair_delay_seconds",
        "Mean time that the VM's responses wait for a checkpoint (emulated seconds)",
        lambda each: each.delay_s,
    ),
    (
        "fusion_vrm_pair_pause_seconds",
        "Guest pause per checkpoint (emulated seconds)",
        lambda each: each.pause_s,
    ),
    (
        "fusion_vrm_pair_sent_bytes_per_second",
        "Checkpoint traffic on the migration network at the current load, per emulated second",
        lambda each: each.sent_bytes_s,
    ),
    (
        "fusion_vrm_pair_takeovers",
        "Times a standby has taken over the VM",
        lambda each: each.takeovers,
    ),
)


def protected_vms(datacenter: str, vms: Sequence[ProtectedVm]) -> Iterator[Metric]:
    """Yield the metrics of all protected VMs."""
    for name, documentation, value in _FIGURES:
        family = Metric(name, documentation, "gauge")
        for each in vms:
            labels = {"datacenter": datacenter, "vm": each.vm, "vm_name": each.vm_name}
            family.add_sample(name, labels, value(each))
        yield family
