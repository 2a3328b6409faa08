"""The table of fault kinds.

Each kind is stated once, as a member of ``FaultKind``. Derived from it are the keys of datacenter
and experiment files, the checks of ``fusion chaos inject``, stored schedules and random faults. A
new kind needs a member here and its effect. Kinds of one ``FaultSort`` share the code that carries
them out in each world (``cluster.simulated.chaos`` and ``cluster.live.chaos``).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Self

from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    ClockOffset,
    DatastoreFill,
    ExtraLoad,
    FaultParameters,
    Key,
    LateActivation,
    LinkCut,
    LinkFlapping,
    LinkImpairment,
    LostBandwidth,
    MemoryHog,
    NetworkHog,
    StolenCpu,
    UplinkFlapping,
    WrongVlan,
    keys_of,
)


class PartyRole(StrEnum):
    """Kinds of parties that a fault can strike, and of groups about which operators ask."""

    HOST = "host"
    ARRAY = "array"
    VRM = "vrm"
    VM = "vm"
    GATEWAY = "gateway"
    ARBITER = "arbiter"
    DATASTORE = "datastore"
    UPLINK = "uplink"
    PHYSICAL_SWITCH = "physical_switch"
    VRM_NODE = "vrm_node"
    ARRAY_NODE = "array_node"
    SITE = "site"
    SITE_GROUP = "site_group"


#: The ends of links.
ENDS = (
    *(PartyRole.HOST, PartyRole.ARRAY, PartyRole.VRM, PartyRole.GATEWAY, PartyRole.ARBITER),
    *(PartyRole.VRM_NODE, PartyRole.ARRAY_NODE),
)


class FaultSort(StrEnum):
    """Sorts of faults, by what applies them."""

    PROCESS = "process"  # the injector stops and starts processes; each kind has code of its own
    LINK = "link"  # both ends of the links between parties
    HOST = "host"  # the agent of a host that stays up, see ``fusion.chaos.faults.hosts``
    GUEST = "guest"  # the agent that has the VM, see ``fusion.chaos.faults.guests``
    DATASTORE = "datastore"  # its array
    UPLINK = "uplink"  # agents, to their part of the switch, see ``fusion.chaos.faults.uplinks``
    PORT = "port"  # the VRM, to the ports of a VM, see ``fusion.chaos.faults.ports``
    SITE = "site"  # all of a datacenter, or the line to the other one


@dataclass(frozen=True, slots=True, kw_only=True)
class FaultSpec:
    """Properties of a kind of fault.

    ``in_plans``: datacenter files may have it, so that it is drawn at random. There its keys are
    ``plan_keys``, by default those of ``parameters``; ``required`` are those without a default.
    ``example`` has the values of random experiments, as files have them. Kinds ``of_network`` are
    possible only in datacenters with a distributed switch.
    """

    effect: str  # a clause for the reference of faults, the console and completion
    details: str = ""  # further sentences for the reference
    sort: FaultSort = FaultSort.PROCESS
    targets: tuple[PartyRole, ...] = (PartyRole.HOST,)
    parameters: type[FaultParameters] | None = None
    has_duration: bool = True
    stops_target: bool = False  # the target can suffer no other fault from then on
    outlasts_stops: bool = False  # the target can be stopped meanwhile, and is affected afterwards
    stops_vms: bool = False  # VMs on its targets, or its targets themselves, stop running
    in_plans: bool = True
    by_rack: bool = False  # in a plan, a share of the faults can strike whole racks
    plan_keys: tuple[str, ...] | None = None
    required: tuple[str, ...] = ()
    example: Mapping[str, str | int] = field(default_factory=dict)
    of_network: bool = False

    @property
    def only_target(self) -> PartyRole | None:
        """The role of its targets, if every datacenter has just one such party."""
        (role, *others) = self.targets
        return role if role in (PartyRole.VRM, PartyRole.GATEWAY) and not others else None

    @property
    def of_links(self) -> bool:
        return self.sort is FaultSort.LINK

    @property
    def keys(self) -> tuple[Key, ...]:
        """The numbers among its parameters."""
        return keys_of(self.parameters)


_OF_MANAGEMENT = (
    "With `vrm.needed_for_ha: false` and no standby, only management is down: changes are refused, "
    "while HA and reads go on. See `fusion docs management`."
)


class FaultKind(StrEnum):
    """Kinds of faults. Those of one instant occur in this order."""

    spec: FaultSpec

    def __new__(cls, name: str, spec: FaultSpec | None = None) -> Self:
        assert spec is not None  # optional only for type checkers, in ``FaultKind("reboot")``
        member = str.__new__(cls, name)
        member._value_ = name
        member.spec = spec
        return member

    HOST_CRASH = (
        "host_crash",
        FaultSpec(
            effect="a host loses power with all its VMs, and is switched on again when the fault "
            "is healed",
            details="Power control does not record it as off. In a live datacenter, the "
            "process of the host is killed, and the launcher detects that.",
            stops_target=True,
            stops_vms=True,
            by_rack=True,
        ),
    )
    HOST_HANG = (
        "host_hang",
        FaultSpec(
            effect="a host hangs, and continues with everything that was queued when the fault "
            "is healed",
            details="Hosts that share a process hang together.",
            stops_target=True,
            stops_vms=True,
        ),
    )
    POWER_OFF = (
        "power_off",
        FaultSpec(
            effect="power control switches a host off, and on again when the fault is healed",
            details="Power control (the BMC of the host) records the host as off. The VRM is not "
            "notified, so it sees the same as in `host_crash`. In a simulation, both kinds are "
            "the same.",
            stops_target=True,
            stops_vms=True,
            in_plans=False,
        ),
    )
    REBOOT = (
        "reboot",
        FaultSpec(
            effect="a host loses power with all its VMs, and boots again at once",
            details="Power control switches the host off and on in one request, so the fault "
            "needs no healing.",
            has_duration=False,
            stops_target=True,
            stops_vms=True,
        ),
    )
    SLOW_HOST = (
        "slow_host",
        FaultSpec(
            sort=FaultSort.HOST,
            effect="a host loses `percent` of the CPU capacity for its VMs",
            details="Several faults of one host add up.",
            parameters=StolenCpu,
            outlasts_stops=True,
            example={"percent": 50},
        ),
    )
    CLOCK_OFFSET = (
        "clock_offset",
        FaultSpec(
            sort=FaultSort.HOST,
            effect="the clock of a host is ahead or behind by `offset`",
            details="The VRM receives the event `host.clock`, and events of the host have the "
            "wrong time. No timer is affected, because leases, time limits and heartbeats use a "
            "steady clock.",
            parameters=ClockOffset,
            outlasts_stops=True,
            example={"offset": "-30s"},
        ),
    )
    NODE_LOSS = (
        "node_loss",
        FaultSpec(
            effect="the machine that emulates a host is lost, with all hosts on it",
            details="A live datacenter loses a Ray node, and needs several. A simulated "
            "experiment loses the process of the host, which has several hosts if "
            "`hosts_per_process` is more than one.",
            stops_target=True,
            stops_vms=True,
            in_plans=False,
        ),
    )
    VRM_CRASH = (
        "vrm_crash",
        FaultSpec(
            effect="the VRM crashes, and is started again when the fault is healed",
            details=_OF_MANAGEMENT,
            targets=(PartyRole.VRM,),
            stops_target=True,
        ),
    )
    ARRAY_CRASH = (
        "array_crash",
        FaultSpec(
            effect="a storage array crashes, and returns with all its data when the "
            "fault is healed",
            targets=(PartyRole.ARRAY,),
            stops_target=True,
        ),
    )
    PARTITION = (
        "partition",
        FaultSpec(
            sort=FaultSort.LINK,
            effect="links are cut, so that no message arrives",
            details="With `vrm.needed_for_ha: false`, a partition of the VRM from all hosts only "
            "takes management down.",
            targets=ENDS,
            parameters=LinkCut,
        ),
    )
    SLOW_LINK = (
        "slow_link",
        FaultSpec(
            sort=FaultSort.LINK,
            effect="messages are delayed by `latency`, plus a random time with the mean `jitter`",
            targets=ENDS,
            parameters=LinkImpairment,
            plan_keys=("latency_s", "jitter_s"),
            required=("latency_s",),
            example={"latency": "300ms", "jitter": "100ms"},
        ),
    )
    LOSSY_LINK = (
        "lossy_link",
        FaultSpec(
            sort=FaultSort.LINK,
            effect="the share `loss` of the calls never arrives, and the share `duplication` "
            "arrives twice",
            targets=ENDS,
            parameters=LinkImpairment,
            plan_keys=("loss", "duplication"),
            example={"loss": "20%", "duplication": "10%"},
        ),
    )
    GUEST_CRASH = (
        "guest_crash",
        FaultSpec(
            sort=FaultSort.GUEST,
            effect="the guest of a VM crashes",
            details="The host boots the guest again, which takes the `boot` time of the VM, "
            "unless `on_guest_fault` sets another response.",
            targets=(PartyRole.VM,),
            has_duration=False,
            stops_vms=True,
        ),
    )
    LOAD_BURST = (
        "load_burst",
        FaultSpec(
            sort=FaultSort.GUEST,
            effect="the CPU demand of a VM rises by `percent` of its vCPUs × MHz, to 100 % at most",
            targets=(PartyRole.VM,),
            parameters=ExtraLoad,
            example={"percent": 60},
        ),
    )
    VRM_HANG = (
        "vrm_hang",
        FaultSpec(
            effect="the VRM hangs until the fault is healed",
            details=_OF_MANAGEMENT,
            targets=(PartyRole.VRM,),
            stops_target=True,
            in_plans=False,
        ),
    )
    BANDWIDTH = (
        "bandwidth",
        FaultSpec(
            sort=FaultSort.LINK,
            effect="links are limited to `bandwidth`, which their messages share",
            details="The limit applies to each direction of each link, on each plane.",
            targets=ENDS,
            parameters=BandwidthLimit,
            example={"bandwidth": "1Mbit/s"},
        ),
    )
    FLAPPING = (
        "flapping",
        FaultSpec(
            sort=FaultSort.LINK,
            effect="links are cut for the time `down` and work for the time `up`, in turns",
            targets=ENDS,
            parameters=LinkFlapping,
            example={"down": "2s", "up": "4s"},
        ),
    )
    ARRAY_HANG = (
        "array_hang",
        FaultSpec(
            effect="a storage array hangs, and continues with everything that was queued when "
            "the fault is healed",
            targets=(PartyRole.ARRAY,),
            stops_target=True,
        ),
    )
    GATEWAY_CRASH = (
        "gateway_crash",
        FaultSpec(
            effect="the gateway crashes with all clients, and is started again when the "
            "fault is healed",
            targets=(PartyRole.GATEWAY,),
            stops_target=True,
            in_plans=False,
        ),
    )
    GATEWAY_HANG = (
        "gateway_hang",
        FaultSpec(
            effect="the gateway hangs with all clients until the fault is healed",
            targets=(PartyRole.GATEWAY,),
            stops_target=True,
            in_plans=False,
        ),
    )
    FULL_DATASTORE = (
        "full_datastore",
        FaultSpec(
            sort=FaultSort.DATASTORE,
            effect="a datastore is filled to `percent` of its capacity",
            details="VMs whose writes need more space are frozen until there is some. New thick "
            "volumes are refused; thin volumes can still be created.",
            targets=(PartyRole.DATASTORE,),
            parameters=DatastoreFill,
        ),
    )
    GUEST_MEMORY_HOG = (
        "guest_memory_hog",
        FaultSpec(
            sort=FaultSort.GUEST,
            effect="a guest writes to its memory faster by `rate`",
            details="The writes are spread evenly over the memory that the guest uses, and keep "
            "its migrations from converging. The guest writes less when it gets less CPU time.",
            targets=(PartyRole.VM,),
            parameters=MemoryHog,
            example={"rate": "1GB/s"},
        ),
    )
    UPLINK_DOWN = (
        "uplink_down",
        FaultSpec(
            sort=FaultSort.UPLINK,
            effect="an uplink (a network card) of a host fails",
            targets=(PartyRole.UPLINK,),
            of_network=True,
        ),
    )
    UPLINK_FLAPPING = (
        "uplink_flapping",
        FaultSpec(
            sort=FaultSort.UPLINK,
            effect="an uplink fails for the time `down` and works for the time `up`, in turns",
            targets=(PartyRole.UPLINK,),
            parameters=UplinkFlapping,
            example={"down": "2s", "up": "4s"},
            of_network=True,
        ),
    )
    SLOW_UPLINK = (
        "slow_uplink",
        FaultSpec(
            sort=FaultSort.UPLINK,
            effect="an uplink loses `percent` of its bandwidth",
            targets=(PartyRole.UPLINK,),
            parameters=LostBandwidth,
            example={"percent": 90},
            of_network=True,
        ),
    )
    SWITCH_DOWN = (
        "switch_down",
        FaultSpec(
            sort=FaultSort.UPLINK,
            effect="a physical switch fails, and with it all uplinks that lead to it",
            targets=(PartyRole.PHYSICAL_SWITCH,),
            of_network=True,
        ),
    )
    LATE_PORTS = (
        "late_ports",
        FaultSpec(
            sort=FaultSort.UPLINK,
            effect="the ports of VMs that start or arrive on a host work only after `delay`",
            parameters=LateActivation,
            example={"delay": "5s"},
            of_network=True,
        ),
    )
    CLOSED_PORT = (
        "closed_port",
        FaultSpec(
            sort=FaultSort.PORT,
            effect="an operator closes the ports of a VM by mistake",
            targets=(PartyRole.VM,),
            of_network=True,
        ),
    )
    WRONG_VLAN = (
        "wrong_vlan",
        FaultSpec(
            sort=FaultSort.PORT,
            effect="an operator puts the ports of a VM in the wrong VLAN, `vlan`",
            targets=(PartyRole.VM,),
            parameters=WrongVlan,
            of_network=True,
        ),
    )
    BLOCKED_CLIENTS = (
        "blocked_clients",
        FaultSpec(
            sort=FaultSort.PORT,
            effect="a wrong security rule at the ports of a VM refuses its clients",
            targets=(PartyRole.VM,),
            of_network=True,
        ),
    )
    GUEST_NETWORK_HOG = (
        "guest_network_hog",
        FaultSpec(
            sort=FaultSort.GUEST,
            effect="a guest sends extra traffic to clients, at `rate`",
            targets=(PartyRole.VM,),
            parameters=NetworkHog,
            example={"rate": "10Gbit/s"},
            of_network=True,
        ),
    )
    GUEST_HANG = (
        "guest_hang",
        FaultSpec(
            sort=FaultSort.GUEST,
            effect="the guest of a VM hangs",
            details="The host detects that after 30 s, and responds as to `guest_crash`.",
            targets=(PartyRole.VM,),
            has_duration=False,
            stops_vms=True,
        ),
    )
    VRM_NODE_CRASH = (
        "vrm_node_crash",
        FaultSpec(
            effect="the active or the standby node of the VRM crashes, and is started again when "
            "the fault is healed",
            targets=(PartyRole.VRM_NODE,),
            stops_target=True,
        ),
    )
    VRM_NODE_HANG = (
        "vrm_node_hang",
        FaultSpec(
            effect="the active or the standby node of the VRM hangs until the fault is healed",
            targets=(PartyRole.VRM_NODE,),
            stops_target=True,
        ),
    )
    VRM_NODE_LOSS = (
        "vrm_node_loss",
        FaultSpec(
            effect="a node of the VRM loses its machine, and gets one with an empty disk when "
            "the fault is healed",
            details="A node that has the only complete copy of the records keeps its disk.",
            targets=(PartyRole.VRM_NODE,),
            stops_target=True,
        ),
    )
    SITE_LOSS = (
        "site_loss",
        FaultSpec(
            sort=FaultSort.SITE,
            effect="a whole site loses power: hosts, arrays and VRM",
            details="The site returns with all its data when the fault is healed.",
            targets=(PartyRole.SITE,),
            stops_target=True,
            stops_vms=True,
        ),
    )
    SITE_PARTITION = (
        "site_partition",
        FaultSpec(
            sort=FaultSort.SITE,
            effect="the link between the two sites is cut",
            details="Clients and operators still reach both sites.",
            targets=(PartyRole.SITE,),
        ),
    )
    ARRAY_NODE_CRASH = (
        "array_node_crash",
        FaultSpec(
            effect="the active or the standby node of an array crashes, and is started again "
            "when the fault is healed",
            targets=(PartyRole.ARRAY_NODE,),
            stops_target=True,
        ),
    )
    ARRAY_NODE_HANG = (
        "array_node_hang",
        FaultSpec(
            effect="the active or the standby node of an array hangs until the fault is healed",
            targets=(PartyRole.ARRAY_NODE,),
            stops_target=True,
        ),
    )
    ARRAY_NODE_LOSS = (
        "array_node_loss",
        FaultSpec(
            effect="a node of an array loses its machine, and gets one with an empty disk when "
            "the fault is healed",
            details="A node that has the only complete copy of the data keeps its disk.",
            targets=(PartyRole.ARRAY_NODE,),
            stops_target=True,
        ),
    )
    LOST_LIMITS = (
        "lost_limits",
        FaultSpec(
            sort=FaultSort.HOST,
            effect="a host forgets the load limits of all volumes, until the VRM restores them",
            has_duration=False,
        ),
    )
    DISK_LOSS = (
        "disk_loss",
        FaultSpec(
            sort=FaultSort.DATASTORE,
            effect="all disks of a host are destroyed, and it has empty ones when the "
            "fault is healed",
            details="The host keeps running, or stays down. Its local volumes are lost for good, "
            "and so are those of a pool that have no other current copy. Random faults have it "
            "only if the file names it. See `fusion docs pools`.",
            outlasts_stops=True,
        ),
    )


#: The kinds that datacenter files may have.
PLANNED_KINDS = tuple(kind for kind in FaultKind if kind.spec.in_plans)

#: The kinds that strike each VM once, and end the work of its guest.
GUEST_BREAKDOWNS = (FaultKind.GUEST_CRASH, FaultKind.GUEST_HANG)

#: The kinds that kill the process of a VRM, an array or the gateway, which starts again afterwards.
ROLE_CRASHES = (
    FaultKind.VRM_CRASH,
    FaultKind.ARRAY_CRASH,
    FaultKind.GATEWAY_CRASH,
    FaultKind.VRM_NODE_CRASH,
    FaultKind.VRM_NODE_LOSS,
    FaultKind.ARRAY_NODE_CRASH,
    FaultKind.ARRAY_NODE_LOSS,
)

#: The kinds that also take the disk of a node, unless it has the only complete copy.
DISK_LOSSES = (FaultKind.VRM_NODE_LOSS, FaultKind.ARRAY_NODE_LOSS)
