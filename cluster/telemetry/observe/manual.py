"""Manual of alerts: for each, the dashboard with its cause, its meaning, and what to do.

The dashboard *Alerts* and ``docs/reference/alerts.md`` both have these texts.
"""

from __future__ import annotations

from dataclasses import dataclass

PAGE = "docs/reference/alerts.md"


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
        HostDown="A host is not responding, cut off or dead. `fusion status` shows what its VMs "
        "are waiting for, and for how long. Restart a dead host with `fusion host on`. Empty "
        "hosts in maintenance mode are ignored. If this alert fires for all hosts while their VMs "
        "still respond, it is the VRM that is cut off.",
        NoQuorum="A host can't reach a majority of its cluster's votes, so it doesn't accept VMs. "
        "If it has HA VMs, its watchdog will reset it. Repair the management network, or power on "
        "more hosts. If losing a single host caused this, add a vote: another host, or "
        "`quorum.arbiter`.",
        WatchdogReset="The watchdog recently reset a host that had lost quorum or hung. Its HA "
        "VMs restart after `storage.lease`, on hosts that have quorum. Start its other VMs "
        "manually, or give them `autostart`.",
        HeartbeatLate="An active host's last heartbeat is one and a half intervals old on "
        "average. Check its management network for packet loss or delay.",
        HostSwapping=(
            "The VMs on an overcommitted host need more memory than it has. `fusion host memory` "
            "shows which ones are waiting. Migrate some VMs, or lower the cluster's overcommit "
            "ratio."
        ),
        RealtimeVmsWait=(
            "`realtime` vCPUs are waiting longer than 1 ms for a CPU. Migrate VMs until the host "
            "has one CPU per realtime vCPU."
        ),
    ),
    **_on(
        "vm",
        VmDown="A VM that should be running is frozen by its host, not responding, unreachable, "
        "restarting, off after a failure, or waiting for VMs that its guest depends on. The alert "
        "and `fusion status` show what it is waiting for. VMs that an operator has stopped, paused "
        "or hibernated are ignored.",
        VmRestarted="HA recently restarted a VM. `fusion failover list` shows the causes of its "
        "downtime, and `fusion client list` shows the effect on clients.",
        GuestFaulty="A guest has hung or crashed, and won't be rebooted automatically. Reboot the "
        "VM, or change this behaviour with `fusion vm set --on-guest-fault restart`.",
        VmUnprotected=(
            "An FT VM has had no standby for a minute. `fusion ft list` shows the reason; usually "
            "no suitable host has room."
        ),
        CheckpointsLate="A protected guest is dirtying memory faster than checkpoints can be "
        "sent. Allow a longer interval, or turn off FT for the VM.",
        RequestsBlocked="Security rules are blocking requests to a VM. If they should be allowed, "
        "`fusion net trace` shows which rule blocks them.",
    ),
    **_on(
        "availability",
        ServiceDown=(
            "A service's users are getting no response. The alert says what the service is "
            "waiting for, and `fusion status` also shows for how long."
        ),
        ClientsUnanswered="A VM has stopped responding to its clients. If the VM is running, "
        "check its guest and its storage, and check its network with `fusion net trace`.",
        ClientsNeverAnswered="A VM has not responded to any of its clients' requests, so its "
        "health is unknown. Check its security rules and its network with `fusion net trace`.",
        ProbeFailing="A probe of real programs is failing. `fusion status` shows each program's "
        "state. During a launch, a probe may wait up to five minutes for programs to start.",
        SiteDown="None of a site's hosts, arrays or VRM nodes are responding to scrapes, so all "
        "its VMs count as down. If the site has lost power, fail over its groups to the other "
        "site.",
        VrmDown="The VRM is not responding to scrapes. VMs can't be placed, migrated or restarted "
        "until it is back. Before this alert fires, a standby that can reach the witness gets a "
        "minute to take over, and a launch gets five minutes to start the VRM.",
        ManagementDown="The VRM is refusing changes, and DRS and schedules are suspended. With "
        "`vrm.needed_for_ha`, HA restarts are also on hold. `fusion status` shows the reason. "
        "Heal the fault, wait for the takeover, or start the VRM's VM or its host.",
        VrmRestarted="The VRM recently restarted, and is resuming operations from its store. "
        "Check its log for the reason.",
        ProcessDown="A process is not responding to scrapes: it is dead, hung, or cut off from "
        "Prometheus. `fusion chaos status` shows whether a fault is the cause. Hosts that the VRM "
        "has powered off are ignored, as are empty hosts in maintenance mode.",
        NoStandby=(
            "A VRM or array that is configured with a standby has lost it, so there is no "
            "redundancy. The other node rejoins automatically once it is running and reachable."
        ),
        WitnessAway="A VRM or array node can't reach the witness, so roles cannot change. Check "
        "the witness (`arbiter`) and the management network.",
        StandbyLags="A transaction has been waiting for a standby for one and a half heartbeats, "
        "which delays responses. Check the link between the nodes.",
        Takeover=(
            "A standby recently took over from a node that stopped responding. No acknowledged "
            "data was lost. Find out why that node stopped."
        ),
        NodeDiskFailed=(
            "A node cannot write to its disk. Free up space on its machine, and the node will "
            "rejoin automatically."
        ),
        SiteCopyLate=(
            "A group's last copy is older than its interval. The other site is not responding, or "
            "the site link can't keep up with the VMs' writes."
        ),
        SiteSilent="The other site is not responding: it is lost, or the site link is down. No "
        "group fails over until an operator requests it.",
        SiteOvertaken=(
            "The other site took over a group while this site was not responding. It doesn't have "
            "the data that the VMs wrote here after the last copy."
        ),
        GuestClusterDown="A guest cluster has no active member, and is past its initial startup. "
        "`fusion guest-cluster list` shows each member's role.",
        GuestClusterNoWrites=(
            "A guest cluster is not accepting writes: its volume or datastore is full, or its "
            "array is not responding. `fusion alarm list` shows the reason."
        ),
        ExperimentRunning=(
            "A chaos experiment is running, or a fault was injected manually. Expect related "
            "alerts. `fusion chaos status` lists the faults."
        ),
    ),
    **_on(
        "migrations",
        MigrationNotConverging="A migration is in its third round or later, and the guest is "
        "dirtying pages as fast as they are sent. Cancel the migration, or retry at a lower load.",
    ),
    **_on(
        "storage",
        DatastoreNearlyFull="A datastore is more than 85 % full. Expand it, or move or delete "
        "volumes.",
        DatastoreFull="A datastore is more than 95 % full. VMs whose thin volumes cannot grow are "
        "frozen. Expand it, or move or delete volumes.",
        VolumesUnserved="A pool or local datastore has lost volumes, or can't serve the volumes "
        "of VMs that should be running. `fusion datastore list` shows the missing hosts.",
        PoolDegraded="A pool is missing a host's copies, even if the host is only in maintenance. "
        "Another failure could block its VMs. Bring the host back, or wait for the rebuild.",
        ArrayOverloaded=(
            "Guests are getting less than 95 % of the IOPS they demand. Start fewer VMs at a "
            "time, limit the busiest volumes, or use another array."
        ),
    ),
    **_on(
        "balancing",
        ClusterUnbalanced="A cluster remains unbalanced, and no migration would help. `fusion drs "
        "show` shows why.",
        RecommendationsWaiting="DRS recommendations have been waiting for approval for three "
        "plans. Review them with `fusion drs recommendations`, and apply them with `fusion drs "
        "apply`.",
        HibernationPlanLate="VMs are due to hibernate or wake, but can't. See the "
        "`vm.hibernation-plan` events for an affected VM and the reason.",
    ),
    **_on(
        "network",
        UplinkDown="One of a host's uplinks is down, and its ports are using the others. `fusion "
        "net trace` shows whether a VM is still reachable.",
        UplinkFull="An uplink is using more than 95 % of its bandwidth in one direction. `fusion "
        "net top` shows the busiest ports; limit them, or migrate VMs.",
        Dom0Full="Switching and I/O need more cores than Dom0 has. Compression for migrations "
        "doesn't count. Migrate busy VMs, or use NICs that put less load on Dom0.",
        NetworkOutdated="A host doesn't have the latest network configuration. It will receive "
        "the changes once it reconnects to the VRM.",
    ),
    **_on(
        "datacenter",
        HostLossNotTolerated="The cluster has a host whose failure would leave HA unable to "
        "restart all HA VMs. Bring hosts back, add a host, or stop VMs. `fusion study FILE --lose "
        "host:any` shows which hosts and VMs are affected.",
        Alarm="A VRM alarm that has no dedicated alert is active. The `alarm` and `object` labels "
        "identify it, and `fusion alarm list` shows its message. The alert resolves when the VRM "
        "or an operator clears the alarm.",
    ),
    **_on(
        "availability",
        ServiceBudgetBurn="In the last five minutes, a service has used its error budget 14.4 "
        "times as fast as its objective allows, or was down for 5 % of the time and missed its "
        "objective. The alert resolves after a minute without downtime. `fusion service show` "
        "lists the outages.",
        ClientsFailing="More than 5 % of client requests to a VM failed in the last minute, and "
        "no single sustained outage explains it. Look for a link that is flapping or losing "
        "packets.",
        ClientsSlow="A VM's mean response time over the last minute is above 100 ms. Time that an "
        "FT VM spends waiting for checkpoints doesn't count. Check the host's CPU and memory, the "
        "storage, and the network.",
    ),
    **_on(
        "host",
        CpuContention="A VM on this host has missed out on half of the CPU time it demands for 20 "
        "s, or on a fifth over five minutes. Demand above its own limit doesn't count. The host "
        "is overloaded or has lost capacity. Migrate VMs to other hosts.",
        HostStorageLost="A host can't reach an array or pool that other hosts can. Check the "
        "host's storage network. `clusters.storage_fault` decides whether HA restarts its VMs "
        "elsewhere.",
    ),
    **_on(
        "storage",
        ArrayUnreachable="An array or pool is unreachable from every host. If `FusionProcessDown` "
        "is also firing for it, it has crashed or hung. Otherwise its network is down.",
        StorageSlow="An array or pool repeatedly takes more than 100 ms to renew leases, because "
        "its link is slow, losing packets, or flapping. The alert names a host unless most hosts "
        "are affected, and resolves about 90 s after the repair.",
    ),
}

#: Label of alerts and variable by which a dashboard selects their subject.
SELECTED = {"host": ("host", "host"), "vm": ("vm_name", "vm"), "network": ("host", "host")}
