"""Dashboard of the distributed switch: uplinks, ports, and what does not pass."""

from __future__ import annotations

from cluster.telemetry.observe import features, variables
from cluster.telemetry.observe.alerts.network import UPLINK_FULL
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.marks import FAULTS
from cluster.telemetry.observe.panels import (
    ANY_IS_BAD,
    WARN_ON_ANY,
    Colour,
    Lines,
    Stat,
    States,
    Threshold,
    Unit,
)
from cluster.telemetry.observe.queries import (
    HERE,
    ON_HOSTS,
    Query,
    counted,
    emulated_rate,
)
from cluster.telemetry.observe.tables import Bars

_REFUSED = f"fusion_port_refused_requests_total{{{ON_HOSTS}}}"
_UPLINK = "{{host}} {{nic}}"


def _rate(metric: str, by: str) -> str:
    """Return the increase of a counter per emulated second."""
    return emulated_rate(f"{metric}{{{ON_HOSTS}}}", by)


_NUMBERS = PanelRow(
    "Now",
    (
        Stat(
            "Failed uplinks",
            "Uplinks that are down on the selected hosts.",
            (Query(f"sum(1 - fusion_uplink_up{{{ON_HOSTS}}})", "uplinks"),),
            Unit.NUMBER,
            width=6,
            thresholds=ANY_IS_BAD,
            absent="No hosts",
        ),
        Stat(
            "Busiest uplink",
            "Utilisation of the busiest uplink on the selected hosts, in its busier direction.",
            (Query(f"max(uplink:fusion_utilisation:ratio{{{ON_HOSTS}}})", "use"),),
            Unit.RATIO,
            width=6,
            thresholds=(Threshold(0.75, Colour.WARN), Threshold(UPLINK_FULL, Colour.BAD)),
            absent="No hosts",
        ),
        Stat(
            "Hosts out of sync",
            "Hosts that don't have the latest network configuration.",
            (
                Query(
                    f"sum(fusion_host_network_revision{{{ON_HOSTS}}} < bool on () group_left ()"
                    f" max(fusion_host_network_latest_revision{{{HERE}}}))",
                    "hosts",
                ),
            ),
            Unit.NUMBER,
            width=6,
            thresholds=WARN_ON_ANY,
            absent="No hosts",
        ),
        Stat(
            "Revision",
            "Latest network configuration revision that the selected hosts have been notified of.",
            (Query(f"max(fusion_host_network_latest_revision{{{ON_HOSTS}}})", "revision"),),
            Unit.NUMBER,
            width=6,
            absent="No hosts",
        ),
    ),
    features.NETWORKS,
)

_UPLINKS = PanelRow(
    "Uplinks and Dom0",
    (
        States(
            "Uplink states",
            "Whether each uplink and its physical switch are up. Gaps mean that the host was not "
            "responding.",
            (Query(f"1 - fusion_uplink_up{{{ON_HOSTS}}}", _UPLINK),),
            Unit.STATE,
            states=(("up", Colour.GOOD), ("down", Colour.BAD)),
        ),
        Bars(
            "Uplink utilisation",
            "Current utilisation of each uplink, in its busier direction.",
            (Query(f"uplink:fusion_utilisation:ratio{{{ON_HOSTS}}}", _UPLINK),),
            Unit.RATIO,
            thresholds=(Threshold(0.75, Colour.WARN), Threshold(UPLINK_FULL, Colour.BAD)),
            absent="No uplinks are up on the selected hosts",
        ),
        Lines(
            "Uplink traffic",
            "Data sent and received over each uplink, per emulated second.",
            tuple(
                Query(
                    f"8 * fusion_uplink_{what}_bytes_per_second{{{ON_HOSTS}}}", f"{_UPLINK} {what}"
                )
                for what in ("sent", "received")
            ),
            Unit.BITS_PER_SECOND,
            width=24,
            height=10,  # for the legend
        ),
        Lines(
            "Uplink capacity",
            "Each uplink's bandwidth in one direction; 0 while it is down.",
            (Query(f"8 * fusion_uplink_capacity_bytes_per_second{{{ON_HOSTS}}}", _UPLINK),),
            Unit.BITS_PER_SECOND,
            width=24,
            lowest=True,
        ),
        Lines(
            "Dom0 utilisation",
            "Cores needed for switching, I/O and compression, relative to Dom0's cores. Above 100 "
            "%, all three slow down.",
            (Query(f"host:fusion_dom0_utilisation:ratio{{{ON_HOSTS}}}", "{{host}}"),),
            Unit.RATIO,
            width=24,
            absent="The selected hosts have no 'dom0'",
        ),
    ),
    features.NETWORKS,
)

_PORTS = PanelRow(
    "Ports",
    (
        # Bars, since a line for each of ten thousand ports takes Prometheus too long.
        *(
            Bars(
                f"Ports that {verb} the most",
                f"How much data VMs {verb} on each port in the selected time range.",
                (
                    Query(
                        counted(f"fusion_port_{what}_bytes_total{{{ON_HOSTS}}}", "port"), "{{port}}"
                    ),
                ),
                Unit.BYTES,
                absent="No port traffic",
            )
            for verb, what in (("send", "sent"), ("receive", "received"))
        ),
        Lines(
            "Traffic by port group",
            "Data sent by the VMs in each port group, per emulated second.",
            (
                Query(
                    "8 * " + _rate("fusion_port_sent_bytes_total", "port_group"), "{{port_group}}"
                ),
            ),
            Unit.BITS_PER_SECOND,
            stacked=True,
        ),
        Lines(
            "Packets",
            "Packets sent, received, and dropped for exceeding a port's bandwidth, per emulated "
            "second and by port group.",
            tuple(
                Query(
                    _rate(f"fusion_port_{what}_packets_total", "port_group"),
                    f"{{{{port_group}}}} {what}",
                )
                for what in ("sent", "received", "dropped")
            ),
            Unit.PER_SECOND,
        ),
        Bars(
            "Refused requests",
            "Requests blocked by the switch in the selected time range, by reason, such as a "
            "security rule or a closed port.",
            (
                Query(
                    counted(_REFUSED, "vm_name, port, reason") + " > 0",
                    "{{vm_name}} ({{port}}): {{reason}}",
                ),
            ),
            Unit.NUMBER,
            width=24,
            absent="None",
        ),
    ),
    features.NETWORKS,
)

NETWORK = Dashboard(
    "network",
    "Network",
    "The distributed switch: uplinks, ports and blocked traffic.",
    (variables.DATACENTER, variables.CLUSTERS, variables.RACKS, variables.HOSTS),
    (_NUMBERS, _UPLINKS, _PORTS),
    FAULTS,
)
