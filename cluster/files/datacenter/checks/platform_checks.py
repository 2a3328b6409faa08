"""Rules for the quorum of clusters, and for the VMs in which the VRM runs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes
from cluster.files.datacenter.expansion.service_expansion import members
from cluster.files.datacenter.expansion.storage_expansion import lease_and_renewal_s
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.policy.availability.lost_votes import quorum_warning
from fusion.policy.availability.quorum import least_hosts
from fusion.settings.platforms import PLATFORMS, has_setting, needs_quorum
from fusion.spec import Datacenter, Quorum
from fusion.units import format_duration

#: Keys with a delay, and the response of the cluster that each delays.
_DELAYS = (
    ("isolation_delay", "isolation_response", "stop"),
    ("storage_fault_delay", "storage_fault", "restart"),
)


def check_quorums(file: DatacenterFile, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    """Add a mistake for each quorum that could not work."""
    lease_s, _ = lease_and_renewal_s(file)
    for index, cluster in enumerate(file.clusters):
        if cluster.quorum is None:
            continue
        quorum = Quorum(cluster.quorum.watchdog, cluster.quorum.arbiter)
        on = [it.group.start for it in hosts if it.cluster == cluster.name for _ in it.names]
        if problem := short_lease(cluster.name, quorum, lease_s):
            mistakes.add(*_short_lease_mistake(file, f"clusters[{index}].quorum", problem))
        if problem := no_majority(cluster.name, quorum, on):
            remedy = "start more hosts, or set quorum: false"
            mistakes.add(f"clusters[{index}].quorum", f"{problem}; {remedy}")


def _short_lease_mistake(file: DatacenterFile, key: str, problem: str) -> tuple[str, str]:
    """Return the place and the text. The file may have been written for another platform."""
    remedy = "make the lease longer than quorum.watchdog"
    if needs_quorum(file.platform):
        return "storage.lease", f"{problem}; {remedy}"
    return key, (
        f"platform {file.platform} doesn't use a quorum, and its storage.lease of {problem}; "
        f"remove this key, or else {remedy}"
    )


def short_lease(cluster: str, quorum: Quorum, lease_s: float) -> str:
    """Return a clause if a lease can end before the watchdog has reset its host."""
    if lease_s > quorum.watchdog_s:
        return ""
    return (
        f"{format_duration(lease_s)} can expire before cluster {cluster}'s watchdog has reset a "
        f"host, which takes {format_duration(quorum.watchdog_s)}"
    )


def no_majority(cluster: str, quorum: Quorum, on: Sequence[bool]) -> str:
    """Return a clause if too few hosts of a cluster are ``on`` at the launch."""
    if not on or sum(on) >= (least := least_hosts(quorum, len(on))):
        return ""
    return (
        f"cluster {cluster} needs {least} of its {len(on)} hosts for quorum, but launches with "
        f"only {sum(on)}"
    )


def why_no_steps(platform: str) -> str:
    """Return a clause if the HA of ``platform`` cannot restart VMs in steps."""
    if has_setting(platform, "clusters.restart_in_steps"):
        return ""
    return f"{PLATFORMS[platform].title} HA starts all VMs at the same time"


def check_steps(file: DatacenterFile, mistakes: Mistakes) -> None:
    """Add a mistake for each cluster with steps of restarts that its platform lacks."""
    for index, cluster in enumerate(file.clusters):
        if cluster.restart_in_steps and (problem := why_no_steps(file.platform)):
            mistakes.add(f"clusters[{index}].restart_in_steps", f"{problem}; remove this key")


def idle_delays(written: DatacenterFile) -> Iterator[str]:
    """Yield a note for each delay that the file has without the response which it delays."""
    for index, cluster in enumerate(written.clusters):
        for key, response, wanted in _DELAYS:
            if key not in cluster.given or getattr(cluster, key) is None:
                continue
            if getattr(cluster, response) != wanted:
                yield (
                    f"clusters[{index}].{key}: this has no effect without {response}: {wanted}; "
                    "add that, or remove this key"
                )


def fragile_quorums(datacenter: Datacenter) -> Iterator[str]:
    """Yield a warning for each cluster whose quorum ends with the loss of one host."""
    for cluster in (each for each in datacenter.clusters if each.quorum):
        on = [host.start for host in datacenter.hosts if host.cluster == cluster.name]
        if warning := quorum_warning(cluster.name, cluster.quorum, len(on), sum(on)):
            yield warning


def check_vrm_vms(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    """Add the mistakes of ``vrm.vms``."""
    if not file.vrm.vms:
        if "takeover" in file.vrm.given:
            mistakes.add("vrm.takeover", "this has no effect without vrm.vms; remove it")
        return
    if file.vrm.standby:
        mistakes.add(
            "vrm.vms", "a VRM that runs in VMs uses a second VM as its standby; remove standby"
        )
    if len(set(file.vrm.vms)) < len(file.vrm.vms):
        mistakes.add("vrm.vms", "a VM is listed twice; remove the duplicate")
    plans = {name: plan for plan in vms for name in plan.names}
    unknown = [name for name in file.vrm.vms if name not in plans]
    for name in unknown if len(vms) == len(file.vms) else ():
        mistakes.add("vrm.vms", f"VM {name!r} not found; {did_you_mean(name, plans, 'available')}")
    if not unknown and not any(plans[name].group.start for name in file.vrm.vms):
        mistakes.add(
            "vrm.vms",
            "none of these VMs starts at launch, so there would be no VRM to start them later",
        )
    copied = {name for group in file.site_groups for name in members(group.vms, vms)}
    for name in (name for name in file.vrm.vms if name in plans):
        if plans[name].group.created_at or plans[name].group.deleted_at is not None:
            mistakes.add("vrm.vms", f"{name} must always exist; remove created_at and deleted_at")
        if name in copied:
            mistakes.add("vrm.vms", f"{name} must stay at its site; remove it from site_groups")


def paired_manager(datacenter: Datacenter) -> Iterator[str]:
    """Yield a warning if HA depends on the nodes of the VRM, although it should need no manager."""
    if datacenter.standby_vrm and not datacenter.manager.needed_for_ha:
        yield (
            "with vrm.standby, crashes and hangs affect the VRM nodes: HA has to wait during a "
            "takeover, and while both nodes are down"
        )
