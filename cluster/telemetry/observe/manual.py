"""Manual of alerts: for each, the dashboard with its cause, its meaning, and what to do.

The dashboard *Alerts* and ``docs/guides/alerts.md`` both have these texts.
"""

from __future__ import annotations

from dataclasses import dataclass

PAGE = "docs/guides/alerts.md"


@dataclass(frozen=True, slots=True)
class Section:
    """Section of an alert. ``shown_on`` names a dashboard."""

    shown_on: str
    text: str


def anchor(alert: str) -> str:
    """Return the address of the section of ``alert`` in the documentation."""
    return f"{PAGE}#{alert.lower()}"


def panel_of(alert: str) -> int:
    """Return the number of the panel with the section of ``alert``; the first is a heading."""
    return 2 + list(SECTIONS).index(alert)


def markdown() -> str:
    """Return all sections as the documentation has them."""
    return "".join(f"\n### {name}\n\n{section.text}\n" for name, section in SECTIONS.items())


def _on(dashboard: str, **texts: str) -> dict[str, Section]:
    return {f"Fusion{name}": Section(dashboard, text) for name, text in texts.items()}


SECTIONS = {
    **_on(
        "host",
        HostDown="A host is silent, cut off or dead. `fusion status` says what its VMs wait for, "
        "and until when. `fusion host on` starts a dead host again. An empty host in maintenance "
        "mode does not count. If all hosts have this alert while their VMs respond, the VRM itself "
        "is cut off.",
        NoQuorum="A host reaches at most half of the votes of its cluster, and takes no VMs. If it "
        "has VMs with HA, its watchdog resets it. Repair the management network, or switch more "
        "hosts on. If the loss of one host caused this, add a vote: a host, or `quorum.arbiter`.",
        WatchdogReset="The watchdog has recently reset a host that had no quorum, or hung. Its VMs "
        "with HA restart after `storage.lease`, on hosts with the quorum. Start the others, or "
        "give them `autostart`.",
        HeartbeatLate="The last heartbeat of a host in use is, on average, one and a half "
        "intervals old. Look for loss or delay on its management network.",
        HostSwapping=(
            "The VMs of an overcommitted host need more memory than it has. `fusion host memory` "
            "shows which ones wait. Migrate some VMs, or lower the overcommit ratio of the "
            "cluster."
        ),
        RealtimeVmsWait=(
            "vCPUs of the class `realtime` wait for longer than 1 ms. Migrate VMs until the host "
            "has a CPU for each realtime vCPU."
        ),
    ),
    **_on(
        "vm",
        VmDown="A VM that should run is frozen by its host, silent, restarting, or off after a "
        "failure, or its guest lacks other VMs. The alert and `fusion status` say what it waits "
        "for. VMs that an operator has stopped, paused or hibernated do not count.",
        VmRestarted="High availability has recently restarted a VM. `fusion failover list` has "
        "the causes of its downtime, and `fusion client list` the effect on clients.",
        GuestFaulty="A guest hangs or has crashed, and is not booted again. Reboot the VM, or "
        "change its response with `fusion vm set --on-guest-fault restart`.",
        VmUnprotected=(
            "A VM with fault tolerance has had no standby for a minute. "
            "`fusion ft list` has the reason; usually no suitable host has room."
        ),
        CheckpointsLate="A protected guest writes memory faster than checkpoints can be sent. "
        "Allow a longer interval, or end its protection.",
        RequestsBlocked="Security rules refuse requests to a VM. If they should pass, `fusion net "
        "trace` names the rule.",
    ),
    **_on(
        "availability",
        ServiceDown=(
            "Users of a service get no answers. The alert says what it waits for, and "
            "`fusion status` also says until when."
        ),
        ClientsUnanswered="Clients of a VM had answers, and get none now. If the VM runs, check "
        "its guest, its storage, and its network with `fusion net trace`.",
        ClientsNeverAnswered="Clients of a VM have asked in vain from their first request on, so "
        "health is unknown. Check its security rules and its network with `fusion net trace`.",
        ProbeFailing="A probe of real programs fails. `fusion status` shows the states of the "
        "programs. During a launch, a probe may wait up to five minutes for programs that start.",
        SiteDown="No host, array or VRM of a site responds to scrapes, so all its VMs count as "
        "down. If it has lost its power, fail its groups over to the other site.",
        VrmDown="The VRM does not respond to scrapes. No VM is placed, "
        "migrated or restarted until it is back. A standby that reaches the witness has a minute "
        "to take over before this alert fires, and a launch has five minutes to start the VRM.",
        ManagementDown="The VRM refuses changes, and DRS and schedules stop. With "
        "`vrm.needed_for_ha`, restarts wait too. `fusion status` has the reason. Heal the fault, "
        "wait for the takeover, or start the VRM's VM or its host.",
        VrmRestarted="The VRM has recently restarted, and resumes operations from its store. Its "
        "log has the reason.",
        ProcessDown="A process does not respond to scrapes: it is dead, hangs, or is cut off from "
        "Prometheus. `fusion chaos status` shows whether a fault is the cause. Hosts that the "
        "VRM has switched off do not count, nor do empty ones in maintenance mode.",
        NoStandby=(
            "A VRM or an array that is configured with a standby has lost it, so its active node "
            "must not be lost. The other node rejoins automatically once it runs and is reachable."
        ),
        WitnessAway="A node of a VRM or of an array does not reach the witness, so roles cannot "
        "change. Check the arbiter and the management network.",
        StandbyLags="A transaction has waited for a standby for one and a half heartbeats, and "
        "answers wait with it. Check the link between the nodes.",
        Takeover=(
            "A standby has recently taken over from a node that stopped responding. Nothing that "
            "was acknowledged is lost. Find out why that node stopped."
        ),
        NodeDiskFailed=(
            "A node cannot write to its disk. Free space on its machine; the node then rejoins "
            "automatically."
        ),
        SiteCopyLate=(
            "The last copy of a group is older than its interval. The other site does not "
            "respond, or the link is too slow for what the VMs write."
        ),
        SiteSilent="The other site does not answer: it is lost, or the link is cut. No group fails "
        "over until an operator requests that.",
        SiteOvertaken=(
            "The other site has taken a group over while this site did not respond. It lacks the "
            "data that the VMs wrote here after their last copy."
        ),
        GuestClusterDown="No member of a guest cluster is active, and its first start is over. "
        "`fusion guest-cluster list` has the roles of its members.",
        GuestClusterNoWrites=(
            "A guest cluster accepts no writes: its volume or datastore is full, or its array "
            "does not answer. `fusion alarm list` has the reason."
        ),
        ExperimentRunning=(
            "A chaos experiment is running, or a fault was injected manually. Expect alerts about "
            "its effects. `fusion chaos status` lists the faults."
        ),
    ),
    **_on(
        "migrations",
        MigrationNotConverging="From the third round of a migration on, its guest writes as fast "
        "as its pages are sent. Cancel the migration, or repeat it at a lower load.",
    ),
    **_on(
        "storage",
        DatastoreNearlyFull="More than 85 % of a datastore is used. Expand it, or move or delete "
        "volumes.",
        DatastoreFull="More than 95 % of a datastore is used. VMs whose thin volumes cannot grow "
        "are frozen. Expand it, or move or delete volumes.",
        VolumesUnserved="A pool or a local datastore does not serve volumes of VMs that are to "
        "run, or has lost volumes. `fusion datastore list` names the missing hosts.",
        PoolDegraded="A pool lacks the copies of a host, also during maintenance. A further "
        "failure can block its VMs. Bring the host back, or wait for the rebuild.",
        ArrayOverloaded=(
            "Guests get less than 95 % of the IOPS that they demand. Start fewer VMs at once, "
            "limit the busiest volumes, or use another array."
        ),
    ),
    **_on(
        "balancing",
        ClusterUnbalanced="A cluster stays unbalanced, and no move helps. `fusion drs show` has "
        "the reason.",
        RecommendationsWaiting="Recommendations have waited for an operator for three plans. See "
        "`fusion drs recommendations`, and apply them with `fusion drs apply`.",
        HibernationPlanLate="VMs are due to hibernate or to wake, and can't. "
        "The events `vm.hibernation-plan` name a VM and its reason.",
    ),
    **_on(
        "network",
        UplinkDown="An uplink of a host is down, and its ports use the others. `fusion net trace` "
        "shows whether a VM is still reached.",
        UplinkFull="An uplink uses more than 95 % of its bandwidth in one direction. `fusion net "
        "top` has the busiest ports; limit them, or migrate VMs.",
        Dom0Full="Switching and I/O need more cores than Dom0 has. Compression for migrations "
        "doesn't count. Migrate busy VMs, or use NICs that need less of Dom0.",
        NetworkOutdated="A host lacks the last changes of the network's configuration. It receives "
        "them once it reaches the VRM again.",
    ),
    **_on(
        "datacenter",
        HostLossNotTolerated="HA could not restart all VMs with HA if a certain host of the "
        "cluster died now. Bring hosts back, add one, or stop VMs. "
        "`fusion study FILE --lose host:any` names hosts and VMs.",
        Alarm="An alarm of the VRM is active, and has no alert of its own. The labels `alarm` and "
        "`object` name it, and `fusion alarm list` has its message. The alert ends when the VRM "
        "or an operator clears the alarm.",
    ),
    **_on(
        "availability",
        ServiceBudgetBurn="In the last five minutes, a service has used its error budget 14.4 "
        "times as fast as its objective allows, or was down for 5 % of the time and missed its "
        "objective. The alert ends after a minute without downtime. `fusion service show` lists "
        "the outages.",
        ClientsFailing="A VM's clients have lost more than 5 % of their requests in the last "
        "minute, and no single lasting outage explains that. Look for a link that flaps or loses "
        "packets.",
        ClientsSlow="A VM's mean response time in the last minute is above 100 ms. The wait of a "
        "fault-tolerant VM for its checkpoints doesn't count. Check the host's CPU and memory, the "
        "storage, and the network.",
    ),
    **_on(
        "host",
        CpuContention="A VM on this host has lacked half of the CPU time that it demands for 20 s, "
        "or a fifth over five minutes. Demand above its own limit doesn't count. The host is "
        "overloaded, or has lost capacity. Migrate VMs to other hosts.",
        HostStorageLost="A host can't reach an array or a pool that other hosts reach. Check the "
        "host's storage network. `clusters.storage_fault` decides whether HA restarts its VMs "
        "elsewhere.",
    ),
    **_on(
        "storage",
        ArrayUnreachable="No host can reach an array or a pool. If `FusionProcessDown` names it "
        "too, it has crashed or hangs. Otherwise its network is cut.",
        StorageSlow="An array or a pool repeatedly takes more than 100 ms to renew leases, because "
        "its link is slow, loses packets, or flaps. The alert names a host unless most hosts are "
        "affected, and ends about 90 s after the repair.",
    ),
}

#: Label of alerts and variable by which a dashboard selects their subject.
SELECTED = {"host": ("host", "host"), "vm": ("vm_name", "vm"), "network": ("host", "host")}
