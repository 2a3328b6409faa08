"""Rules of nftables for the bridge. They contain names of links and numbers, and no users' text.

Many kernels track no connections on bridges. So security rules apply to the first packet of TCP
and to requests of ICMP, and a set remembers the exchanges of UDP. ARP passes wherever a way is
open, whatever the security rules are.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from fusion.networks.switching.config import Protocol
from fusion.networks.switching.connections import IDLE_S
from fusion.programs.addresses import mac_of
from fusion.programs.passages import Passage, refused_ports
from fusion.programs.ways import Bottleneck, End, Way

#: Handle of the queue whose classes delay packets.
DELAYS = 2

_TABLE, _COPIES = "bridge switch", "netdev copies"
_CHANCES = 1_000_000
_LARGEST_PACKET_BYTES = 1 << 16

_FLOW = "ip saddr . udp sport . ip daddr . udp dport"
_REPLY = "ip daddr . udp dport . ip saddr . udp sport"
_FLOWS = (
    "type ipv4_addr . inet_service . ipv4_addr . inet_service; flags dynamic, timeout; "
    f"timeout {IDLE_S[Protocol.UDP]:.0f}s; size 262144;"
)


def delays_of(ways: Sequence[Way]) -> dict[str, list[tuple[float, float]]]:
    """Return the latencies and jitters by receiver; the first has the class 1."""
    found: dict[str, list[tuple[float, float]]] = {}
    for way in ways:
        delay = way.lane.latency_s, way.lane.jitter_s
        if any(delay) and delay not in found.setdefault(way.receiver, []):
            found[way.receiver].append(delay)
    return found


def bridge_rules(ends: Sequence[End], ways: Sequence[Way]) -> str:
    """Return one transaction that replaces all rules. Links without ways reach nobody."""
    delays = delays_of(ways)
    shared = dict.fromkeys(each for way in ways for each in way.bottlenecks)
    bottlenecks = {each: f"bottlenecks{number}" for number, each in enumerate(shared)}
    chains = {name: [_limit(each)] for each, name in bottlenecks.items()}
    names: dict[tuple[str, ...], str] = {}  # ways with equal rules share a chain
    verdicts = []
    addresses = {end.link: end.address for end in ends}
    open_ways = {(way.sender, way.receiver) for way in ways if way.passage is not None}
    for way in ways:
        if way.passage is not None:
            rules = (*_on_lane(way, bottlenecks, delays), *_at_ports(way.passage))
        elif (way.receiver, way.sender) in open_ways and addresses[way.sender]:
            # Without ARP replies, a cut of one direction would soon cut both.
            rules = (f"arp operation reply arp saddr ip {addresses[way.sender]} accept",)
        else:
            continue
        name = names.setdefault(rules, f"way{len(names)}")
        chains[name] = [*rules]
        verdicts.append(f'"{way.sender}" . "{way.receiver}" : goto {name}')
    lines = [
        f"add table {_TABLE}",
        f"add set {_TABLE} flows {{ {_FLOWS} }}",
        f"add chain {_TABLE} between {{ type filter hook forward priority 0; policy drop; }}",
        f"add chain {_TABLE} sent {{ type filter hook prerouting priority 0; }}",
        f"flush table {_TABLE}",  # the set stays
        *(f"add chain {_TABLE} {name}" for name in chains),
    ]
    chains["sent"] = [rule for end in ends for rule in _binding(end)]
    if verdicts:
        chains["between"] = [f"iifname . oifname vmap {{ {', '.join(verdicts)} }}"]
    lines += [f"add rule {_TABLE} {name} {rule}" for name, its in chains.items() for rule in its]
    return "".join(f"{line}\n" for line in lines)


def copy_rules(links: Sequence[str]) -> str:
    """Return a transaction after which these links, and no others, send marked packets twice."""
    lines = [f"add table {_COPIES}", f"delete table {_COPIES}", f"add table {_COPIES}"]
    for link in links:
        hook = f'type filter hook egress device "{link}" priority 0;'
        lines.append(f"add chain {_COPIES} to_{link} {{ {hook} }}")
        lines.append(f'add rule {_COPIES} to_{link} meta mark 1 meta mark set 0 dup to "{link}"')
    return "".join(f"{line}\n" for line in lines)


def _binding(end: End) -> Iterator[str]:
    """Yield the rules of IP-MAC binding."""
    sent = f'iifname "{end.link}"'
    if bound := end.bound_addresses:
        allowed = f"{{ 0.0.0.0, {', '.join(bound)} }}"
        yield f"{sent} ether saddr != {mac_of(bound[0])} drop"
        yield f"{sent} arp saddr ip != {allowed} drop"
        yield f"{sent} ip saddr != {allowed} drop"


def _limit(bottleneck: Bottleneck) -> str:
    rate = max(1, round(bottleneck.bandwidth_bps / 8))
    return f"limit rate over {rate} bytes/second burst {_LARGEST_PACKET_BYTES} bytes drop"


def _on_lane(
    way: Way, bottlenecks: Mapping[Bottleneck, str], delays: Mapping[str, list[tuple[float, float]]]
) -> Iterator[str]:
    lane = way.lane
    if lane.drops_large:
        yield "meta length > 1400 drop"  # full frames have 1500 bytes
    if lane.loss:
        yield f"{_by_chance(lane.loss)}drop"
    yield from (f"jump {bottlenecks[each]}" for each in way.bottlenecks)
    if lane.duplication:
        yield f"{_by_chance(lane.duplication)}meta mark set 1"
    if lane.latency_s or lane.jitter_s:
        number = 1 + delays[way.receiver].index((lane.latency_s, lane.jitter_s))
        yield f"meta priority set {DELAYS}:{number:x}"


def _by_chance(share: float) -> str:
    below = round(share * _CHANCES)
    return "" if below >= _CHANCES else f"numgen random mod {_CHANCES} < {below} "


def _at_ports(passage: Passage) -> Iterator[str]:
    yield "ether type arp accept"  # also on a routed way, since no router stands between machines
    if passage.is_routed:
        yield "ether daddr & 01:00:00:00:00:00 != 00:00:00:00:00:00 drop"
    if passage.isolates_dhcp:
        yield "udp sport 67 udp dport { 67, 68 } drop"
    if ports := _ports(passage, Protocol.TCP):
        yield f"tcp flags & (syn | ack) == syn tcp dport {ports} drop"
    if refused_ports(passage, Protocol.ICMP):
        yield "icmp type echo-request drop"
    if refused_ports(passage, Protocol.OTHER):
        yield "ip protocol != { tcp, udp, icmp } drop"
    yield f"{_REPLY} @flows update @flows {{ {_REPLY} }} accept"
    if ports := _ports(passage, Protocol.UDP):
        yield f"udp dport {ports} {_FLOW} != @flows drop"
    yield f"update @flows {{ {_FLOW} }}"
    yield "ether type ip accept"


def _ports(passage: Passage, protocol: Protocol) -> str:
    ranges = refused_ports(passage, protocol)
    texts = [f"{it.start}-{it[-1]}" if len(it) > 1 else str(it.start) for it in ranges]
    return f"{{ {', '.join(texts)} }}" if texts else ""
