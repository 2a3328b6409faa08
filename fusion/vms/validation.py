"""Checks of a VM's specification against the rules and the hosts of its cluster."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import replace

from fusion.base import plausible
from fusion.base.plausible import Plausible
from fusion.base.reasons import caused_by
from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.hosts.gpus.room import has_gpu, listed
from fusion.hosts.numa.rules import host_violations
from fusion.policy.bounds import attached
from fusion.spec import SHARES_PER_VCPU, HostSpec, VmSpec
from fusion.storage.local_volumes import binding
from fusion.vms.rules import (
    capacity_of,
    fit_violations,
    needs_of,
    overcommit_violations,
    scale_fit_violations,
    violations,
    vm_name_violations,
)

#: Place of a field that a command gives.
PLACE = "vm"


def complete_spec(spec: VmSpec, hosts: Sequence[HostSpec]) -> VmSpec:
    """Return ``spec`` of a new VM with its defaults, checked for a cluster of ``hosts``.

    Raises ``InvalidInput`` where a value can never work, or no host is large enough.
    """
    _refuse(vm_name_violations(spec.name))
    if spec.cpu.shares == 0:
        spec = spec.with_cpu(replace(spec.cpu, shares=max(1, SHARES_PER_VCPU * spec.vcpus)))
    check_spec(spec, hosts)
    return spec


def check_spec(spec: VmSpec, hosts: Sequence[HostSpec]) -> None:
    """Raise ``InvalidInput`` where ``spec`` breaks a rule, or fits none of ``hosts``."""
    _check_plausible(
        ("vcpu_mhz", plausible.CORE, spec.vcpu_mhz),
        ("memory", plausible.GUEST_MEMORY, spec.memory_bytes),
        *(("volumes", plausible.VOLUME, volume.size_bytes) for volume in spec.volumes),
    )
    _refuse(violations(spec))
    _check_plausible(
        ("cpu.limit", plausible.CPU_LIMIT, spec.cpu.limit_mhz),
        ("cpu.reservation", plausible.CPU_LIMIT, spec.cpu.reservation_mhz),
    )
    possible = [
        capacity_of(host, counts_used_memory=spec.counts_used_memory)
        for host in _possible_hosts(spec, hosts)
    ]
    if any(host.overcommitted for host in hosts):
        reserved_bytes = spec.memory_reservation_bytes
        _refuse(
            overcommit_violations(
                spec.passthrough_gpu, reserved_bytes, spec.memory_bytes, spec.cluster
            )
        )
    _refuse(host_violations(spec.numa, [(host.numa, host.cpus) for host in hosts], spec.cluster))
    _refuse(scale_fit_violations(spec.auto_scale, possible, spec.cluster))
    _refuse(fit_violations(needs_of(spec), possible, spec.cluster, spec.only_host))


def _refuse(broken: Iterable[Violation]) -> None:
    for violation in broken:
        text = f"{violation.place(PLACE)}: {violation.sentence}"
        raise InvalidInput(caused_by(text, violation.problem))


def _check_plausible(*amounts: tuple[str, Plausible, float]) -> None:
    """Raise ``InvalidInput`` for an amount that suggests a missing or wrong unit."""
    for field, bounds, amount in amounts:
        if not math.isfinite(amount):
            continue  # the rules refuse it, or it stands for no limit
        try:
            bounds.check(amount)
        except InvalidInput as problem:
            raise InvalidInput(f"{PLACE}.{field}: {problem}") from None


def _possible_hosts(spec: VmSpec, hosts: Sequence[HostSpec]) -> Sequence[HostSpec]:
    """Return the ``hosts`` that the VM's pin, disks, GPU and networks allow.

    Raises ``InvalidInput`` where there is none.
    """
    if spec.pinned_to and all(host.name != spec.pinned_to for host in hosts):
        raise InvalidInput(
            f"vm.pinned_to: host {spec.pinned_to!r} not found in cluster {spec.cluster}; specify "
            "one of its hosts, or none"
        )
    hosts = [host for host in hosts if spec.only_host in ("", host.name)]
    if spec.local_host and not hosts:
        raise InvalidInput(
            f"vm.volumes: the VM {binding(spec)}, which is not in cluster {spec.cluster}; choose "
            "another datastore"
        )
    if spec.gpu and listed(hosts):
        there = [host for host in hosts if has_gpu(host, spec)]
        if not there:
            kind = "shared" if spec.gpu_shared else "dedicated"
            known = "; ".join(dict.fromkeys(str(host.gpus) for host in hosts if host.gpus))
            raise InvalidInput(
                f"vm.gpu: cluster {spec.cluster} has no {kind} {spec.gpu!r} GPU; its hosts have: "
                f"{known}"
            )
        hosts = there
    possible = [host for host in hosts if attached(host, spec.networks)]
    if hosts and not possible:
        owner = spec.only_host or f"no host in cluster {spec.cluster}"
        raise InvalidInput(
            f"vm.nics: {owner} is {'not ' if spec.only_host else ''}attached to "
            f"{' and '.join(spec.networks)}; choose other networks"
        )
    return possible
