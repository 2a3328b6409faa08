"""The table of the kinds of faults that the emulator can inject into a datacenter.

A fault is *injected* into its *targets*, and lasts until it is *healed*. Targets are *parties*,
such as hosts, VMs, storage arrays or the VRM, which is the management server. Users name faults in
experiments and commands. They can also give a *plan* in the datacenter file: statistics from which
a simulation draws random faults.

Each kind is stated once, as a member of ``FaultKind`` with its ``FaultSpec``. Three traits of the
spec classify the kind: the ``FailureMode`` is how the target fails, the ``FaultMechanism`` is how
the emulator brings that about, and the ``Extent`` is what else fails with the target.

Derived from the table are the keys of datacenter and experiment files, the checks of ``fusion chaos
inject``, stored schedules, random faults and the words of the web console. Only code that executes
a fault, or creates one, names a kind. All other code asks the ``FaultSpec`` what a fault does, so
that it also treats a new kind correctly.

A new kind therefore needs only a member here, and its effect. Kinds of one mechanism share the code
for their effect, in simulations (``cluster.simulated.chaos``) and in datacenters of real processes
(``cluster.live.chaos``).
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
    LateForwarding,
    LinkCut,
    LinkFlapping,
    LinkImpairment,
    LostBandwidth,
    MemoryHog,
    MtuMismatch,
    NetworkHog,
    StolenCpu,
    UplinkFlapping,
    WrongVlan,
    keys_of,
)


class PartyRole(StrEnum):
    """Kinds of parties that a fault can target, and of groups about which operators ask."""

    HOST = "host"
    ARRAY = "array"  # storage array
    VRM = "vrm"
    VM = "vm"
    GATEWAY = "gateway"  # runs the emulated clients of VMs
    ARBITER = "arbiter"  # address that hosts call to find out whether they are isolated
    DATASTORE = "datastore"
    UPLINK = "uplink"  # NIC that connects a host to a physical switch
    PHYSICAL_SWITCH = "physical_switch"
    VRM_NODE = "vrm_node"  # the active or the standby node of a VRM that has both
    ARRAY_NODE = "array_node"  # the same for an array
    SITE = "site"  # a whole datacenter
    SITE_GROUP = "site_group"  # VMs that are replicated to a second site; no fault targets it


#: Roles of the parties that can be an end of a network link.
ENDS = (
    PartyRole.HOST,
    PartyRole.ARRAY,
    PartyRole.VRM,
    PartyRole.GATEWAY,
    PartyRole.ARBITER,
    PartyRole.VRM_NODE,
    PartyRole.ARRAY_NODE,
)


class FaultMechanism(StrEnum):
    """Ways in which the emulator carries a fault out, each with the component that applies it.

    An *agent* is the server on a host that executes the requests of the VRM.
    """

    PROCESS = "process"  # the injector stops and starts processes; each kind has code of its own
    LINK = "link"  # both ends of the links between parties
    HOST = "host"  # the agent of a host that stays up, see ``fusion.chaos.faults.hosts``
    GUEST = "guest"  # the agent that has the VM, see ``fusion.chaos.faults.guests``
    DATASTORE = "datastore"  # the array that has the datastore or the disks
    UPLINK = "uplink"  # agents, to their part of the switch, see ``fusion.chaos.faults.uplinks``
    PORT = "port"  # the VRM, to the ports of a VM, see ``fusion.chaos.faults.ports``
    SITE = "site"  # all of a datacenter, or the line to the other one


class FailureMode(StrEnum):
    """Ways in which the target of a fault fails, whichever mechanism brings that about."""

    POWER_LOSS = "power_loss"  # it stops with all that runs on it, and has to boot
    CRASH = "crash"  # its software stops, and starts again with all stored data
    HANG = "hang"  # it makes no progress, but keeps its memory
    MACHINE_LOSS = "machine_loss"  # the machine on which it runs is gone
    DATA_LOSS = "data_loss"  # its disks are destroyed, but it does not stop
    NO_SPACE = "no_space"  # writes that need more space have to wait
    DISCONNECTION = "disconnection"  # no traffic passes for as long as the fault lasts
    DEGRADED_NETWORK = "degraded_network"  # traffic passes late, in part, or only at times
    EXTRA_LOAD = "extra_load"  # it demands more CPU, memory or bandwidth
    SLOWDOWN = "slowdown"  # it does all its work, but takes longer
    WRONG_SETTING = "wrong_setting"  # it works as it is set, and a setting is wrong
    UNKNOWN = "unknown"  # only for kinds in the records of other versions, see ``spec_of``


class Extent(StrEnum):
    """Hosts that a fault stops together with its targets."""

    TARGET = "target"  # no others
    PROCESS = "process"  # those that share a process of the emulator with a target
    MACHINE = "machine"  # those on the same machine (Ray node), which the emulator loses
    SITE = "site"  # all of a site, and also its arrays and its VRM


@dataclass(frozen=True, slots=True, kw_only=True)
class ConsoleWords:
    """Short texts about a kind of fault. ``make references`` copies them to the console."""

    choice: str  # its entry in the list of faults of a target
    consequence: str  # shown below ``choice``
    state: str  # follows the name of a target while the fault lasts
    event: str = ""  # follows that name in the title of an outage; by default the kind is the title


@dataclass(frozen=True, slots=True, kw_only=True)
class FaultSpec:
    """Traits of a kind of fault.

    The fields state what the fault does, and how files and commands give it. The properties are
    questions that several callers ask. They are derived from the fields, so a new kind answers them
    without further entries.
    """

    # What the fault does.

    #: Way in which the targets fail.
    mode: FailureMode
    #: Way in which the emulator causes that.
    mechanism: FaultMechanism = FaultMechanism.PROCESS
    #: Roles that a target may have. Only faults of links allow several.
    targets: tuple[PartyRole, ...] = (PartyRole.HOST,)
    #: What else stops with the targets.
    extent: Extent = Extent.TARGET
    #: Whether it lasts until it is healed. Otherwise it acts once, like a reboot.
    has_duration: bool = True
    #: Whether users may give it a duration nevertheless. It counts only without ``has_duration``.
    can_be_timed: bool = False
    #: Whether the target stops. Until it is back, an experiment can target only its links and its
    #: disks.
    stops_target: bool = False
    #: Whether another fault may stop the target meanwhile. This fault then goes on afterwards.
    outlasts_stops: bool = False
    #: Whether VMs stop running: those on its targets, or the targets themselves.
    stops_vms: bool = False
    #: Whether it changes only the model of a VM. A user's real program in that VM does not notice
    #: it.
    model_only: bool = False

    # How files and commands give it.

    #: Class of its parameters, such as a latency; None if it has none.
    parameters: type[FaultParameters] | None = None
    #: Whether it is possible only in datacenters with a distributed switch.
    needs_switch: bool = False
    #: Whether a plan may have it. The next three fields count only then.
    in_plans: bool = True
    #: Whether a plan can let a share of these faults target whole racks. Faults of links always
    #: can.
    by_rack: bool = False
    #: Fields of ``parameters`` that a plan may set; None for all.
    plan_keys: tuple[str, ...] | None = None
    #: Fields that a plan has to set, although ``parameters`` has a default for them.
    required: tuple[str, ...] = ()
    #: Parameters as users write them, for random experiments and as examples in the console.
    example: Mapping[str, str | int] = field(default_factory=dict)

    # How it is described. Users read these texts.

    #: Clause for the reference of faults, the console and the shell's completion.
    effect: str
    #: Further sentences for the reference.
    details: str = ""
    #: Short texts for the console.
    words: ConsoleWords

    def targets_only(self, *roles: PartyRole) -> bool:
        """Return whether its targets all have one role, and that is among ``roles``."""
        return len(self.targets) == 1 and self.targets[0] in roles

    def causes(self, mode: FailureMode, role: PartyRole) -> bool:
        """Return whether its targets all have ``role``, and fail in ``mode``."""
        return self.mode is mode and self.targets_only(role)

    @property
    def only_target(self) -> PartyRole | None:
        """The role of its target, if users need not name one; otherwise None.

        A datacenter has one VRM and one gateway, and is one site. So the word for such a role can
        stand for the party.
        """
        if self.extent is Extent.SITE:
            return PartyRole.SITE
        if self.targets_only(PartyRole.VRM, PartyRole.GATEWAY):
            return self.targets[0]
        return None

    @property
    def takes_duration(self) -> bool:
        """Whether users may write how long it lasts."""
        return self.has_duration or self.can_be_timed

    def is_timed_by(self, lasts_s: float) -> bool:
        """Return whether a user's duration, 0 for none, ends a fault that otherwise has no end."""
        return self.can_be_timed and lasts_s > 0.0

    @property
    def keys(self) -> tuple[Key, ...]:
        """The descriptions of its numeric parameters, by which files and commands read them."""
        return keys_of(self.parameters)

    @property
    def of_links(self) -> bool:
        """Whether it affects the links between its targets and their peers."""
        return self.mechanism is FaultMechanism.LINK

    @property
    def of_links_or_uplinks(self) -> bool:
        """Whether it affects links, or the NICs and physical switches that carry them."""
        return self.mechanism in (FaultMechanism.LINK, FaultMechanism.UPLINK)

    @property
    def cuts_links(self) -> bool:
        """Whether no message passes between its targets and their peers while it lasts."""
        return self.of_links and self.mode is FailureMode.DISCONNECTION

    @property
    def cuts_site_line(self) -> bool:
        """Whether it affects the line between two sites, and not the site that it names."""
        return self.causes(FailureMode.DISCONNECTION, PartyRole.SITE)

    @property
    def keeps_hosts_off(self) -> bool:
        """Whether its targets are hosts that have no power until it is healed."""
        return self.causes(FailureMode.POWER_LOSS, PartyRole.HOST) and self.has_duration

    @property
    def reboots_hosts(self) -> bool:
        """Whether its targets are hosts that lose power, and boot again without any healing."""
        return self.causes(FailureMode.POWER_LOSS, PartyRole.HOST) and not self.has_duration

    @property
    def hangs_process(self) -> bool:
        """Whether it suspends a process of the emulator. A guest has no process of its own."""
        return self.mode is FailureMode.HANG and self.mechanism is FaultMechanism.PROCESS

    @property
    def kills_server(self) -> bool:
        """Whether it kills the process of a VRM, an array or the gateway, which restarts later."""
        crashes = self.mode is FailureMode.CRASH and self.mechanism is FaultMechanism.PROCESS
        return crashes or self.destroys_node_disk

    @property
    def breaks_guest(self) -> bool:
        """Whether it acts once on each of its VMs, and stops the work of the guest."""
        return self.mechanism is FaultMechanism.GUEST and self.stops_vms

    @property
    def stops_array(self) -> bool:
        """Whether it stops a storage array as a whole, and not just one of its nodes."""
        return self.stops_target and self.targets_only(PartyRole.ARRAY)

    @property
    def destroys_host_disks(self) -> bool:
        """Whether it destroys the disks inside hosts, which hold pools and local datastores."""
        return self.causes(FailureMode.DATA_LOSS, PartyRole.HOST)

    @property
    def destroys_node_disk(self) -> bool:
        """Whether a node of a VRM or an array loses its disk, unless that is the only full copy."""
        of_nodes = self.targets_only(PartyRole.VRM_NODE, PartyRole.ARRAY_NODE)
        return of_nodes and self.mode is FailureMode.MACHINE_LOSS


#: Details of the faults that stop the whole VRM.
_VRM_DETAILS = (
    "With `vrm.needed_for_ha: false` and no standby, only management is down: changes are "
    "refused, but HA and reads keep working. See `fusion docs management`."
)


class FaultKind(StrEnum):
    """Kinds of faults. Those of one instant occur in this order.

    Each member is written as its name and its ``spec``. The member equals the name.
    """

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
            mode=FailureMode.POWER_LOSS,
            words=ConsoleWords(
                choice="Loses power",
                consequence="its VMs stop immediately",
                state="lost power",
                event="lost power",
            ),
            effect="a host loses power along with all its VMs, and is powered on again when the "
            "fault is healed",
            details="Power control doesn't record it as off. In a live datacenter, the host's "
            "process is killed, and the launcher detects that.",
            stops_target=True,
            stops_vms=True,
            by_rack=True,
        ),
    )
    HOST_HANG = (
        "host_hang",
        FaultSpec(
            mode=FailureMode.HANG,
            extent=Extent.PROCESS,
            words=ConsoleWords(
                choice="Hangs",
                consequence="resumes later with its state intact",
                state="hung",
                event="hung",
            ),
            effect="a host hangs, and works through everything queued once the fault is healed",
            details="Hosts that share a process hang together.",
            stops_target=True,
            stops_vms=True,
        ),
    )
    POWER_OFF = (
        "power_off",
        FaultSpec(
            mode=FailureMode.POWER_LOSS,
            words=ConsoleWords(
                choice="Is powered off",
                consequence="by power control; its VMs stop immediately",
                state="powered off",
                event="was powered off",
            ),
            effect="power control turns a host off, and back on when the fault is healed",
            details="Power control (the host's BMC) records the host as off. The VRM isn't "
            "notified, so to the VRM this looks like `host_crash`. In a simulation, the two kinds "
            "are identical.",
            stops_target=True,
            stops_vms=True,
            in_plans=False,
        ),
    )
    REBOOT = (
        "reboot",
        FaultSpec(
            mode=FailureMode.POWER_LOSS,
            words=ConsoleWords(
                choice="Restarts",
                consequence="a power cycle",
                state="restarting",
                event="was rebooted",
            ),
            effect="a host loses power along with all its VMs, and immediately boots again",
            details="Power control power-cycles the host in one request, so there is nothing to "
            "heal.",
            has_duration=False,
            stops_target=True,
            stops_vms=True,
        ),
    )
    SLOW_HOST = (
        "slow_host",
        FaultSpec(
            mode=FailureMode.SLOWDOWN,
            model_only=True,
            mechanism=FaultMechanism.HOST,
            words=ConsoleWords(
                choice="Slows down",
                consequence="its VMs share what is left",
                state="slowed down",
            ),
            effect="a host loses `percent` of the CPU capacity available to its VMs",
            details="Several faults on the same host add up. The VRM isn't notified, and still "
            "places VMs based on the host's full capacity.",
            parameters=StolenCpu,
            outlasts_stops=True,
            example={"percent": 50},
        ),
    )
    CLOCK_OFFSET = (
        "clock_offset",
        FaultSpec(
            mode=FailureMode.WRONG_SETTING,
            model_only=True,
            mechanism=FaultMechanism.HOST,
            words=ConsoleWords(
                choice="Has clock skew",
                consequence="its clock is ahead or behind",
                state="clock skewed",
            ),
            effect="a host's clock is ahead or behind by `offset`",
            details="The VRM receives a `host.clock` event, and the host's events have the wrong "
            "time. Timers aren't affected, because leases, timeouts and heartbeats use a "
            "monotonic clock.",
            parameters=ClockOffset,
            outlasts_stops=True,
            example={"offset": "-30s"},
        ),
    )
    NODE_LOSS = (
        "node_loss",
        FaultSpec(
            mode=FailureMode.MACHINE_LOSS,
            extent=Extent.MACHINE,
            words=ConsoleWords(
                choice="Loses its machine",
                consequence="along with all hosts running on it",
                state="lost its machine",
            ),
            effect="the machine that emulates a host is lost, along with all hosts on it",
            details="A live datacenter loses a Ray node, so it needs more than one. A simulated "
            "experiment loses the host's process, which runs several hosts if `hosts_per_process` "
            "is greater than 1.",
            stops_target=True,
            stops_vms=True,
            in_plans=False,
        ),
    )
    VRM_CRASH = (
        "vrm_crash",
        FaultSpec(
            mode=FailureMode.CRASH,
            words=ConsoleWords(
                choice="Crashes",
                consequence="VMs keep running; operators can't make changes until it is back",
                state="crashed",
            ),
            effect="the VRM crashes, and is restarted when the fault is healed",
            details=_VRM_DETAILS,
            targets=(PartyRole.VRM,),
            stops_target=True,
        ),
    )
    ARRAY_CRASH = (
        "array_crash",
        FaultSpec(
            mode=FailureMode.CRASH,
            words=ConsoleWords(
                choice="Crashes",
                consequence="its VMs cannot write",
                state="crashed",
            ),
            effect="a storage array crashes, and comes back with all its data when the fault is "
            "healed",
            targets=(PartyRole.ARRAY,),
            stops_target=True,
        ),
    )
    PARTITION = (
        "partition",
        FaultSpec(
            mode=FailureMode.DISCONNECTION,
            mechanism=FaultMechanism.LINK,
            words=ConsoleWords(
                choice="Is cut off",
                consequence="becomes unreachable; a host that needs quorum may reset",
                state="cut off",
            ),
            effect="links are cut, so no messages get through",
            details="With `vrm.needed_for_ha: false`, partitioning the VRM from all hosts only "
            "takes management down.",
            targets=ENDS,
            parameters=LinkCut,
        ),
    )
    SLOW_LINK = (
        "slow_link",
        FaultSpec(
            mode=FailureMode.DEGRADED_NETWORK,
            mechanism=FaultMechanism.LINK,
            words=ConsoleWords(
                choice="Has slow links",
                consequence="every message takes longer",
                state="slow links",
            ),
            effect="messages are delayed by `latency`, plus a random delay that averages `jitter`",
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
            mode=FailureMode.DEGRADED_NETWORK,
            mechanism=FaultMechanism.LINK,
            words=ConsoleWords(
                choice="Loses packets",
                consequence="retransmissions delay its messages",
                state="losing packets",
            ),
            effect="links lose the share `loss` of their packets, and retransmissions delay "
            "messages. `duplication` is the share of calls that arrive twice",
            targets=ENDS,
            parameters=LinkImpairment,
            plan_keys=("loss", "duplication"),
            example={"loss": "20%", "duplication": "10%"},
        ),
    )
    GUEST_CRASH = (
        "guest_crash",
        FaultSpec(
            mode=FailureMode.CRASH,
            mechanism=FaultMechanism.GUEST,
            words=ConsoleWords(
                choice="Crashes",
                consequence="its host reacts according to on_guest_fault",
                state="crashed",
            ),
            effect="a VM's guest crashes",
            details="`on_guest_fault` decides whether the guest stays down, as it does on real "
            "platforms, or is rebooted.",
            targets=(PartyRole.VM,),
            has_duration=False,
            stops_vms=True,
        ),
    )
    LOAD_BURST = (
        "load_burst",
        FaultSpec(
            mode=FailureMode.EXTRA_LOAD,
            model_only=True,
            mechanism=FaultMechanism.GUEST,
            words=ConsoleWords(
                choice="Has a CPU load burst",
                consequence="up to 100 % of its vCPUs",
                state="under load",
            ),
            effect="a VM's CPU demand rises by `percent` of its vCPUs × MHz, up to 100 %",
            targets=(PartyRole.VM,),
            parameters=ExtraLoad,
            example={"percent": 60},
        ),
    )
    VRM_HANG = (
        "vrm_hang",
        FaultSpec(
            mode=FailureMode.HANG,
            words=ConsoleWords(
                choice="Hangs",
                consequence="VMs keep running; operators can't make changes until it is back",
                state="hung",
            ),
            effect="the VRM hangs until the fault is healed",
            details=_VRM_DETAILS,
            targets=(PartyRole.VRM,),
            stops_target=True,
            in_plans=False,
        ),
    )
    BANDWIDTH = (
        "bandwidth",
        FaultSpec(
            mode=FailureMode.DEGRADED_NETWORK,
            mechanism=FaultMechanism.LINK,
            words=ConsoleWords(
                choice="Has less bandwidth",
                consequence="messages share what is left",
                state="bandwidth limited",
            ),
            effect="links are limited to `bandwidth`, shared by all their messages",
            details="The limit applies to each direction of each link, on each plane. In a live "
            "datacenter, requests can use all of it. In a simulation, they share it with "
            "responses.",
            targets=ENDS,
            parameters=BandwidthLimit,
            example={"bandwidth": "1Mbit/s"},
        ),
    )
    FLAPPING = (
        "flapping",
        FaultSpec(
            mode=FailureMode.DEGRADED_NETWORK,
            mechanism=FaultMechanism.LINK,
            words=ConsoleWords(
                choice="Has flapping links",
                consequence="its links keep going down and up",
                state="flapping",
            ),
            effect="links alternate between being cut for `down` and working for about `up`",
            targets=ENDS,
            parameters=LinkFlapping,
            example={"down": "2s", "up": "4s"},
        ),
    )
    ARRAY_HANG = (
        "array_hang",
        FaultSpec(
            mode=FailureMode.HANG,
            words=ConsoleWords(
                choice="Hangs",
                consequence="its VMs cannot write until it resumes",
                state="hung",
            ),
            effect="a storage array hangs, and works through everything queued once the fault is "
            "healed",
            targets=(PartyRole.ARRAY,),
            stops_target=True,
        ),
    )
    GATEWAY_CRASH = (
        "gateway_crash",
        FaultSpec(
            mode=FailureMode.CRASH,
            words=ConsoleWords(
                choice="Crashes",
                consequence="clients get no responses",
                state="crashed",
            ),
            effect="the gateway crashes along with all clients, and is restarted when the fault "
            "is healed",
            targets=(PartyRole.GATEWAY,),
            stops_target=True,
            in_plans=False,
        ),
    )
    GATEWAY_HANG = (
        "gateway_hang",
        FaultSpec(
            mode=FailureMode.HANG,
            words=ConsoleWords(
                choice="Hangs",
                consequence="clients get no responses",
                state="hung",
            ),
            effect="the gateway and all clients hang until the fault is healed",
            targets=(PartyRole.GATEWAY,),
            stops_target=True,
            in_plans=False,
        ),
    )
    FULL_DATASTORE = (
        "full_datastore",
        FaultSpec(
            mode=FailureMode.NO_SPACE,
            mechanism=FaultMechanism.DATASTORE,
            words=ConsoleWords(
                choice="Fills up",
                consequence="VMs cannot write any more data to it",
                state="filled",
            ),
            effect="a datastore is filled to `percent` of its capacity",
            details="Once it is full, every running VM with a thin volume, snapshot or linked "
            "clone on it is frozen until there is free space. New thick volumes are refused; thin "
            "volumes can still be created.",
            targets=(PartyRole.DATASTORE,),
            parameters=DatastoreFill,
        ),
    )
    GUEST_MEMORY_HOG = (
        "guest_memory_hog",
        FaultSpec(
            mode=FailureMode.EXTRA_LOAD,
            mechanism=FaultMechanism.GUEST,
            words=ConsoleWords(
                choice="Writes heavily to memory",
                consequence="migrations take longer",
                state="writing heavily to memory",
            ),
            effect="a guest's memory write rate rises by `rate`",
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
            mode=FailureMode.DISCONNECTION,
            mechanism=FaultMechanism.UPLINK,
            words=ConsoleWords(
                choice="Fails",
                consequence="another uplink takes over, if there is one",
                state="down",
            ),
            effect="one of a host's uplinks (NICs) fails",
            targets=(PartyRole.UPLINK,),
            needs_switch=True,
        ),
    )
    UPLINK_FLAPPING = (
        "uplink_flapping",
        FaultSpec(
            mode=FailureMode.DEGRADED_NETWORK,
            mechanism=FaultMechanism.UPLINK,
            words=ConsoleWords(
                choice="Flaps",
                consequence="keeps going down and up",
                state="flapping",
            ),
            effect="an uplink alternates between failing for `down` and working for about `up`",
            targets=(PartyRole.UPLINK,),
            parameters=UplinkFlapping,
            example={"down": "2s", "up": "4s"},
            needs_switch=True,
        ),
    )
    SLOW_UPLINK = (
        "slow_uplink",
        FaultSpec(
            mode=FailureMode.DEGRADED_NETWORK,
            mechanism=FaultMechanism.UPLINK,
            words=ConsoleWords(
                choice="Loses bandwidth",
                consequence="VMs share what is left",
                state="slowed down",
            ),
            effect="an uplink loses `percent` of its bandwidth",
            targets=(PartyRole.UPLINK,),
            parameters=LostBandwidth,
            example={"percent": 90},
            needs_switch=True,
        ),
    )
    SWITCH_DOWN = (
        "switch_down",
        FaultSpec(
            mode=FailureMode.DISCONNECTION,
            mechanism=FaultMechanism.UPLINK,
            words=ConsoleWords(
                choice="Fails",
                consequence="along with all uplinks connected to it",
                state="down",
            ),
            effect="a physical switch fails, along with all uplinks connected to it",
            details="With `delay`, its links come up that long before the fault is healed and "
            "it forwards again. Hosts return to it as soon as they have a link, and lose their "
            "traffic until then.",
            targets=(PartyRole.PHYSICAL_SWITCH,),
            parameters=LateForwarding,
            plan_keys=(),
            needs_switch=True,
        ),
    )
    LATE_PORTS = (
        "late_ports",
        FaultSpec(
            mode=FailureMode.SLOWDOWN,
            mechanism=FaultMechanism.UPLINK,
            words=ConsoleWords(
                choice="Connects VMs late",
                consequence="affects VMs that start or arrive on it",
                state="connecting VMs late",
            ),
            effect="when VMs start or arrive on a host, their ports don't work until `delay` has "
            "passed",
            parameters=LateActivation,
            example={"delay": "5s"},
            needs_switch=True,
        ),
    )
    CLOSED_PORT = (
        "closed_port",
        FaultSpec(
            mode=FailureMode.WRONG_SETTING,
            mechanism=FaultMechanism.PORT,
            words=ConsoleWords(
                choice="Becomes unreachable",
                consequence="its port was closed by accident",
                state="port closed",
            ),
            effect="an operator accidentally closes a VM's ports",
            targets=(PartyRole.VM,),
            needs_switch=True,
        ),
    )
    WRONG_VLAN = (
        "wrong_vlan",
        FaultSpec(
            mode=FailureMode.WRONG_SETTING,
            mechanism=FaultMechanism.PORT,
            words=ConsoleWords(
                choice="Gets the wrong VLAN",
                consequence="the VLAN ID was mistyped",
                state="in the wrong VLAN",
            ),
            effect="an operator puts a VM's ports in the wrong VLAN, `vlan`",
            targets=(PartyRole.VM,),
            parameters=WrongVlan,
            needs_switch=True,
        ),
    )
    BLOCKED_CLIENTS = (
        "blocked_clients",
        FaultSpec(
            mode=FailureMode.WRONG_SETTING,
            mechanism=FaultMechanism.PORT,
            words=ConsoleWords(
                choice="Refuses its clients",
                consequence="a rule on its port blocks them",
                state="refusing clients",
            ),
            effect="an incorrect security rule on a VM's ports blocks its clients",
            targets=(PartyRole.VM,),
            needs_switch=True,
        ),
    )
    GUEST_NETWORK_HOG = (
        "guest_network_hog",
        FaultSpec(
            mode=FailureMode.EXTRA_LOAD,
            model_only=True,
            mechanism=FaultMechanism.GUEST,
            words=ConsoleWords(
                choice="Floods the network",
                consequence="others share what is left of the link",
                state="flooding the network",
            ),
            effect="a guest sends extra traffic to clients, at `rate`",
            targets=(PartyRole.VM,),
            parameters=NetworkHog,
            example={"rate": "10Gbit/s"},
            needs_switch=True,
        ),
    )
    GUEST_HANG = (
        "guest_hang",
        FaultSpec(
            mode=FailureMode.HANG,
            mechanism=FaultMechanism.GUEST,
            words=ConsoleWords(
                choice="Hangs",
                consequence="its host detects this after 30 s",
                state="hung",
            ),
            effect="a VM's guest hangs",
            details="The host detects the hang after 30 s, and reacts as it does to "
            "`guest_crash`. With a duration, the guest resumes after that time, like a VM stunned "
            "by a backup, unless it has been rebooted or stopped by then.",
            targets=(PartyRole.VM,),
            has_duration=False,
            can_be_timed=True,
            stops_vms=True,
        ),
    )
    VRM_NODE_CRASH = (
        "vrm_node_crash",
        FaultSpec(
            mode=FailureMode.CRASH,
            words=ConsoleWords(
                choice="Crashes",
                consequence="the other VRM node keeps running",
                state="crashed",
            ),
            effect="the active or standby VRM node crashes, and is restarted when the fault is "
            "healed",
            targets=(PartyRole.VRM_NODE,),
            stops_target=True,
        ),
    )
    VRM_NODE_HANG = (
        "vrm_node_hang",
        FaultSpec(
            mode=FailureMode.HANG,
            words=ConsoleWords(
                choice="Hangs",
                consequence="the other VRM node keeps running",
                state="hung",
            ),
            effect="the active or standby VRM node hangs until the fault is healed",
            targets=(PartyRole.VRM_NODE,),
            stops_target=True,
        ),
    )
    VRM_NODE_LOSS = (
        "vrm_node_loss",
        FaultSpec(
            mode=FailureMode.MACHINE_LOSS,
            words=ConsoleWords(
                choice="Loses its machine",
                consequence="the other VRM node keeps running",
                state="lost its machine",
            ),
            effect="a VRM node loses its machine, and gets a new one with an empty disk when the "
            "fault is healed",
            details="If the node has the only complete copy of the records, it keeps its disk.",
            targets=(PartyRole.VRM_NODE,),
            stops_target=True,
        ),
    )
    SITE_LOSS = (
        "site_loss",
        FaultSpec(
            mode=FailureMode.POWER_LOSS,
            extent=Extent.SITE,
            mechanism=FaultMechanism.SITE,
            words=ConsoleWords(
                choice="Loses power",
                consequence="including all hosts, arrays and the VRM",
                state="lost power",
            ),
            effect="a power cut: the whole site loses power, including its hosts, arrays and VRM",
            details="The site boots with all its data when the fault is healed. If there is only "
            "one site, you can omit the target.",
            targets=(PartyRole.SITE,),
            stops_target=True,
            stops_vms=True,
        ),
    )
    SITE_PARTITION = (
        "site_partition",
        FaultSpec(
            mode=FailureMode.DISCONNECTION,
            mechanism=FaultMechanism.SITE,
            words=ConsoleWords(
                choice="Is cut off from the other site",
                consequence="replication is held up",
                state="cut off",
            ),
            effect="the link between the two sites is cut",
            details="Clients and operators can still reach both sites.",
            targets=(PartyRole.SITE,),
        ),
    )
    ARRAY_NODE_CRASH = (
        "array_node_crash",
        FaultSpec(
            mode=FailureMode.CRASH,
            words=ConsoleWords(
                choice="Crashes",
                consequence="the other array node keeps running",
                state="crashed",
            ),
            effect="an array's active or standby node crashes, and is restarted when the fault is "
            "healed",
            targets=(PartyRole.ARRAY_NODE,),
            stops_target=True,
        ),
    )
    ARRAY_NODE_HANG = (
        "array_node_hang",
        FaultSpec(
            mode=FailureMode.HANG,
            words=ConsoleWords(
                choice="Hangs",
                consequence="the other array node keeps running",
                state="hung",
            ),
            effect="an array's active or standby node hangs until the fault is healed",
            targets=(PartyRole.ARRAY_NODE,),
            stops_target=True,
        ),
    )
    ARRAY_NODE_LOSS = (
        "array_node_loss",
        FaultSpec(
            mode=FailureMode.MACHINE_LOSS,
            words=ConsoleWords(
                choice="Loses its machine",
                consequence="the other array node keeps running",
                state="lost its machine",
            ),
            effect="an array node loses its machine, and gets a new one with an empty disk when "
            "the fault is healed",
            details="If the node has the only complete copy of the data, it keeps its disk.",
            targets=(PartyRole.ARRAY_NODE,),
            stops_target=True,
        ),
    )
    LOST_LIMITS = (
        "lost_limits",
        FaultSpec(
            mode=FailureMode.WRONG_SETTING,
            mechanism=FaultMechanism.HOST,
            words=ConsoleWords(
                choice="Loses its volume limits",
                consequence="until the VRM restores them",
                state="lost its limits",
            ),
            effect="a host loses the load limits for all volumes until the VRM restores them",
            has_duration=False,
        ),
    )
    DISK_LOSS = (
        "disk_loss",
        FaultSpec(
            mode=FailureMode.DATA_LOSS,
            mechanism=FaultMechanism.DATASTORE,
            words=ConsoleWords(
                choice="Loses its disks",
                consequence="volumes without another copy are permanently lost",
                state="lost its disks",
            ),
            effect="all of a host's disks are destroyed, and are replaced with empty ones when "
            "the fault is healed",
            details="The host keeps running, or stays off if it was off. Its local volumes are "
            "permanently lost, as are pool volumes with no other up-to-date copy. Random faults "
            "include this kind only if the file names it. See `fusion docs pools`.",
            outlasts_stops=True,
        ),
    )
    MTU_MISMATCH = (
        "mtu_mismatch",
        FaultSpec(
            mode=FailureMode.DEGRADED_NETWORK,
            mechanism=FaultMechanism.LINK,
            words=ConsoleWords(
                choice="Has an MTU mismatch",
                consequence="heartbeats pass, but migrations and storage I/O stall",
                state="dropping large packets",
            ),
            effect="links drop large packets, as if jumbo frames were enabled at only one end",
            details="Heartbeats, leases and requests pass, so HA doesn't react. Migrations, FT "
            "checkpoints, storage I/O and bulk transfers stall.",
            targets=ENDS,
            parameters=MtuMismatch,
            in_plans=False,
        ),
    )


#: The kinds that a plan of random faults may have.
PLANNED_KINDS = tuple(kind for kind in FaultKind if kind.spec.in_plans)

_SPECS_BY_NAME = {kind.value: kind.spec for kind in FaultKind}
_UNKNOWN_SPEC = FaultSpec(
    mode=FailureMode.UNKNOWN,
    targets=(),
    effect="",
    words=ConsoleWords(choice="", consequence="", state=""),
)


def spec_of(kind: str) -> FaultSpec:
    """Return the traits of a kind that a record or a report has as text.

    Records outlive versions. A kind that this version lacks has no targets and stops nothing.
    """
    return _SPECS_BY_NAME.get(kind, _UNKNOWN_SPEC)
