"""Settings that decide how much memory the VMs of a host may have, as refusals name them."""

from __future__ import annotations

from fusion.spec import ClusterSpec, HostSpec


def ratio_of(cluster: ClusterSpec) -> float:
    """Return the overcommit ratio that is in effect in normal operation."""
    return cluster.memory_ratio if cluster.memory_overcommit else 1.0


def memory_limit_share(host: HostSpec, cluster: ClusterSpec) -> float:
    """Return ``limits.memory`` of ``cluster``, which only the ratios of its hosts contain."""
    return host.memory_ratio / ratio_of(cluster)


def memory_setting(limit_share: float, *, counts_used: bool) -> str:
    """Return the clause with which a refusal for lack of memory names its settings."""
    clause = (
        f"this is based on {'used' if counts_used else 'configured'} memory (memory_overcommit)"
    )
    if limit_share < 1:
        clause += f", and hosts can be filled to {100 * limit_share:g} % (limits.memory)"
    return clause
