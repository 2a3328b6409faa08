"""Collects the starts from periodic copies: of replicated local disks, and at the other site."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.rpc.v1 import vrm_pb2
from fusion.chaos.experiment.evidence import CopyRestart, Run
from fusion.spec import Datacenter
from fusion.storage.local_copies import Replicas


def copy_restarts_in(
    run: Run, failovers: Sequence[vrm_pb2.Failover] | None, zero_s: float, datacenter: Datacenter
) -> tuple[CopyRestart, ...]:
    """Return those of ``run``; ``failovers`` is None if the VRM did not respond at its end."""
    local = _by_losses(run, datacenter) if failovers is None else _recorded(run, failovers, zero_s)
    return (*local, *_at_other_site(run))


def _recorded(
    run: Run, failovers: Sequence[vrm_pb2.Failover], zero_s: float
) -> Iterator[CopyRestart]:
    for failover in failovers:
        if failover.copy_every_s:
            vm, detected_s = failover.vm_name, failover.detected_s - zero_s
            began_s = (it.began_s for it in run.recoveries if it.vm == vm)
            ended_s = max((at_s for at_s in began_s if at_s <= detected_s), default=detected_s)
            age_s = failover.copy_age_s if failover.HasField("copy_age_s") else None
            yield CopyRestart(vm, failover.copy_every_s, ended_s, age_s)


def _by_losses(run: Run, datacenter: Datacenter) -> Iterator[CopyRestart]:
    """Yield a restart for each replicated VM that has lost entries from its disks."""
    replicas = Replicas(datacenter)
    with_losses = {client.vm for client in run.clients if client.lost_durable}
    for spec in (vm.spec for vm in datacenter.vms if vm.spec.name in with_losses):
        if every_s := replicas.interval_s(spec):
            yield CopyRestart(
                spec.name, every_s, _last_failure_s(spec.name, run.lasted_s, run), None
            )


def _at_other_site(run: Run) -> Iterator[CopyRestart]:
    for recovery in (each for each in run.site_recoveries if each.copy_every_s):
        for vm in (vm for step in recovery.steps for vm in step.vms):
            ended_s = _last_failure_s(vm, recovery.served_s, run)
            age_s = max(ended_s - recovery.copy_s, 0.0)
            yield CopyRestart(vm, recovery.copy_every_s, ended_s, age_s, is_at_other_site=True)


def _last_failure_s(vm: str, until_s: float, run: Run) -> float:
    """Return the beginning of the last outage of ``vm`` before ``until_s``, or else that."""
    began_s = (outage.down_since_s for outage in run.guest_outages if outage.vm == vm)
    return max((at_s for at_s in began_s if at_s <= until_s), default=until_s)
