"""Hints on unknown keys: the key that was probably meant, or the place where it belongs."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from functools import lru_cache
from itertools import takewhile
from typing import Any, cast, get_args, get_origin

from cluster.files.datacenter.schema.descriptions import descriptions_of
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.examples import EXAMPLES
from cluster.files.datacenter.schema.readers import Path
from fusion.base.names import closest, is_misspelt
from fusion.base.not_modelled import REPLICATION, STRETCHED_POOL, means_stretching, not_modelled

#: Keys that other programs have for those of the datacenter file. If the same value would mean
#: something else under our key, it needs ``_ADVICE`` instead.
SYNONYMS: Mapping[str, Sequence[str]] = {
    "ram": ("memory",),
    "mem": ("memory",),
    **dict.fromkeys(("cpu", "cpus", "cpu_cores"), ("vcpus", "cores")),
    "cpu_count": ("vcpus", "sockets"),
    "cpu_mhz": ("mhz",),
    "boot_time": ("boot",),
    "ghz": ("mhz",),
    "storage": ("volumes", "capacity", "datastore"),
    "disks": ("volumes",),
    "disk_size": ("volumes",),
    "datastore": ("volumes",),
    "nic": ("nics",),
    "network": ("nics",),
    "port_group": ("nics",),
    "for": ("lasts", "duration"),
    "lasts": ("duration",),
    "ip": ("address", "network"),
    "allow": ("rules",),
    "host": ("initial_host", "names"),
    "vm": ("vms", "names"),
    "node": ("initial_host",),
    "replicas": ("count", "copies"),
    **dict.fromkeys(("number", "quantity", "random"), ("count",)),
    "load": ("workload",),
    "nodes": ("hosts",),
    "servers": ("hosts",),
    "machines": ("vms",),
    "network_cards": ("nics",),
    "name": ("experiment", "datacenter"),
    **dict.fromkeys(("description", "title"), ("question",)),
    **dict.fromkeys(("expect", "assert", "assertions", "verify", "slos"), ("expectations",)),
    **dict.fromkeys(("steps", "events", "failures", "inject", "method"), ("faults",)),
    "within": ("tolerance",),
    "steady_state": ("hypotheses",),
    **dict.fromkeys(("slo", "sla", "availability"), ("objective",)),
    **dict.fromkeys(("depends_on", "requires"), ("needs",)),
    **dict.fromkeys(("room", "zone"), ("rack",)),
    "type": ("kind",),
    "model": ("kind", "cpu_generation"),
    "speed": ("link", "mhz"),
    "duration": ("lasts",),
    "size": ("capacity", "copies"),
    "min_size": ("minimum",),
    **dict.fromkeys(("failover", "failover_time", "switchover"), ("takeover",)),
    **dict.fromkeys(("scope", "across", "failure_domain", "domain"), ("across", "domain")),
    "vms": ("names",),
    **dict.fromkeys(("interval", "period"), ("every",)),
    "timeout": ("time_limit",),
    **dict.fromkeys(("min", "minimum", "min_available"), ("at_least",)),
    "service": ("vms", "leader_of"),
    **dict.fromkeys(("cores", "sockets", "num_cpu", "num_cpus", "numcpu", "numcpus"), ("vcpus",)),
    **dict.fromkeys(("cores_per_socket", "corespersocket"), ("cores", "vcpus")),
    **dict.fromkeys(("hyperthreading", "hyper_threading", "smt"), ("threads_per_core",)),
    **dict.fromkeys(("onboot", "on_boot", "start_at_boot"), ("autostart", "start")),
    **dict.fromkeys(("autostart", "power_state", "powered_on"), ("start",)),
    **dict.fromkeys(("os", "ostype", "guest_os", "guest_id"), ("guest",)),
    **dict.fromkeys(("scsi0", "virtio0", "sata0", "ide0", "disk"), ("volumes",)),
    **dict.fromkeys(("net0", "net1", "networks", "vmnics", "uplinks"), ("nics",)),
    **dict.fromkeys(("bridge", "portgroup", "vlan"), ("port_group", "nics")),
    **dict.fromkeys(("tag", "vlan_id"), ("vlan",)),
    **dict.fromkeys(("evc", "evc_mode"), ("cpu_baseline",)),
    **dict.fromkeys(("affinity", "anti_affinity", "affinity_rules", "drs_rules"), ("rules",)),
    "admission_control": ("admission",),
    "dpm": ("power_management",),
    "vmotion": ("migration", "migration_network"),
    **dict.fromkeys(("priority", "ha_priority"), ("restart_priority",)),
    **dict.fromkeys(("nas", "san"), ("storage",)),
    "template": ("flavour",),
    "hypervisor": ("platform",),
    "balloon": ("memory_reservation",),
}


_RULE = 'add a rule to clusters[].rules, such as {{name: web, kind: {}, vms: "web-*"{}}}'.format
_APART = (
    f"{_RULE('keep-apart', '')}; add across: racks for separate racks, and strength: should to "
    "spread more VMs than there are hosts or racks"
)

_COPIED = 'site_groups: [{name: shop, vms: "web-*", every: 5m}] copies VMs to the second_site'
_MIRRORED = (
    f"within a site, an array with standby: true is mirrored, and a pool keeps copies; {_COPIED}; "
    "see 'fusion docs splits' and 'fusion docs sites'"
)

_MATCH_INSIDE = (
    "match doesn't work inside an entry, and a value under match replaces the old one completely; "
    "write out the whole list"
)

#: Advice on keys of other programs that no single key replaces. A place, or the section of the
#: file, may precede the dot; with ``[]``, the advice is not for the entries inside of it.
_ADVICE = {
    **dict.fromkeys(("clusters.rules.match", "hosts.nics.match"), _MATCH_INSIDE),
    "match": (
        "match changes entries in a base, so it needs a datacenter file with base: FILE, and a "
        "list whose entries require a name; other lists must be written out in full"
    ),
    **dict.fromkeys(
        (".extends", ".include", ".includes", ".import", ".inherits"),
        "to build on another datacenter file, use base: FILE",
    ),
    **dict.fromkeys(("id", "vmid", "uuid"), "IDs are assigned at launch, so remove this key"),
    "vms[].network": (
        "it belongs in vms[].nics[].network; for a port group, use nics: [{port_group: web}]"
    ),
    **dict.fromkeys(("vms.spread", "vms.topology_spread"), _APART),
    **dict.fromkeys(
        ("ha_groups", "ha_group", "host_groups", "vm_groups"),
        _RULE("vms-to-hosts", ', hosts: "pve-*"'),
    ),
    **dict.fromkeys(
        (".racks", ".rooms", ".zones"), "set the rack in each hosts entry, such as rack: r1"
    ),
    **dict.fromkeys(
        ("vms.depends_on", "vms.startup", "vms.start_order", "vms.boot_order", "vms.start_delay"),
        "use boot_needs for the VMs that a guest waits for, and autostart_delay to delay its "
        "start; see 'fusion docs availability'",
    ),
    **dict.fromkeys(
        ("clients.rate", "clients.frequency", "traffic.frequency", "rps", "qps"),
        "for clients and traffic, specify the time between requests, such as every: 200ms for 5 "
        "per second",
    ),
    **dict.fromkeys(
        ("osds", "osds_per_node", "osds_per_host", "disks_per_host"),
        "remove it; set storage.pools[].disks to the total per host, such as 8TiB",
    ),
    **dict.fromkeys(
        ("networks.speed", "networks.bandwidth"),
        "set the link speed on the hosts, such as nics: [{name: eth0, link: 10Gbit/s}]",
    ),
    **dict.fromkeys(
        ("services.needs.vms", "services.wants.vms"),
        "specify how many must respond: any, all, majority or primary, or {at_least: 2, of: web-*}",
    ),
    **dict.fromkeys(
        ("storage.rack", "storage.room", "storage.zone"),
        "set the rack in each storage.arrays entry, such as rack: r1",
    ),
    **dict.fromkeys(
        ("storage.pools.rack", "storage.pools.room", "storage.pools.zone"),
        "domain: rack keeps the copies in different racks",
    ),
    **dict.fromkeys(
        (".sites", "hosts.site", "vms.site", "storage.site", "second_site.hosts"),
        "a file describes one site; use second_site: {name: dr} for a second site with the same "
        "hardware, or second_site: {file: dr.yaml}; model the rooms of a stretched cluster as "
        "racks",
    ),
    **dict.fromkeys(("storage.rpo", "vms.rpo", "second_site.rpo"), _COPIED),
    **dict.fromkeys(
        ("services.standby", "services.secondary", "services.replica"),
        'list all members under primary, such as primary: "db-*"; the first one is the leader',
    ),
    **dict.fromkeys(
        ("hosts.standby", "hosts.spare"),
        "start: false leaves a host powered off; to reserve it for failovers, give its cluster "
        "admission: {policy: spare-hosts, hosts: [NAME]}",
    ),
    ".rules": "placement rules belong in a cluster, such as clusters: [{name: production, rules: "
    '[{name: spread, kind: keep-apart, vms: "db-*"}]}]; other rules belong in a security group',
    **dict.fromkeys(
        (f"faults.targets.{key}" for key in ("between", "from", "to", "source", "destination")),
        "targets are one side of a cut and peers are the other, such as targets: {rack: room-a}, "
        "peers: {rack: room-b}; without peers, the targets also lose storage, clients and the VRM",
    ),
    **dict.fromkeys(
        ("services.needs.quorum", "services.wants.quorum"),
        "use {majority: db-*}, listing the VMs rather than a number; with takeover, the group "
        "also has a leader, so it doesn't need primary",
    ),
    "vms.pool": "for storage, use volumes: [{size: 40GiB, datastore: NAME}]",
    ".hypothesis": "put a sentence in question, and a list of conditions in hypotheses",
    "clusters.rules.restricted": "use strength: must for true, and strength: should for false",
    **dict.fromkeys(
        ("nofailback", "failback"),
        "remove it; only DRS moves VMs back to the hosts that a rule prefers",
    ),
    **dict.fromkeys(
        ("labels", "annotations", "vms[].tags", "hosts[].tags"),
        'remove it; VMs and hosts are selected by name, such as "db-*"',
    ),
    **dict.fromkeys(
        ("vms.readiness_probe", "vms.liveness_probe", "vms.health_check", "vms.healthcheck"),
        "use services[].needs[].takeover to set how long a failed VM keeps getting requests",
    ),
    **dict.fromkeys(
        ("services.needs.optional", "services.needs.required"),
        "put optional groups under wants, next to needs",
    ),
    **dict.fromkeys(
        ("hosts[].cpu", "hosts[].cpus"),
        "use sockets for the number of CPUs, and cores for the cores per CPU",
    ),
    **dict.fromkeys(
        ("services[].rto", "services[].rpo", "services[].max_downtime"),
        "limits belong in an experiment, such as expectations: [service_lost_s <= 5m, rpo_s <= 0s]",
    ),
    **dict.fromkeys(
        ("orders.lasts", "orders.for", "orders.duration", "orders.until"),
        "an operation doesn't have a duration; undo it with another operation, such as {at: 8m, "
        "exit_maintenance: HOST} or {at: 8m, power_on: HOST}",
    ),
    "clients.count": "each VM gets one client; to model more users, set every to a shorter time",
    "clients.retries": "remove it; a client doesn't retry a request, it just sends the next one",
    "vms[].reservation": "use memory_reservation: 8GiB for memory, or cpu: {reservation: 2GHz} "
    "for CPU",
    "vms[].type": "for a size, use flavour; for a container, use container: true",
    "clusters.drs.enabled": "remove it; use drs: false to disable DRS",
    "clients.service": "clients send requests to VMs; list all of the service's VMs, such as vms: "
    '"web-*"',
}

_OF_MIRRORING = re.compile("mirror|replica|stretch|metro")
_OF_REPLICATION = re.compile("replication|^a?sync(hronous)?$")
_OF_ADMISSION = re.compile("failures|tolera|failover_(cap|lev|host)|spare|reserve|n_?(plus|\\+)")
_ADMISSION = (
    "to reserve capacity for a dead host's VMs, set the cluster's admission, such as "
    "{policy: slots, tolerated_hosts: 1} or {policy: percentage, cpu: 25%, memory: 25%}"
)

#: A unit at the end of a key, as in ``memory_gb``. Ours are in the values.
_UNIT = re.compile(r"_?[mgt]i?b$|^ghz$|_(m?s|secs?|seconds|minutes|hours)$")

#: Places that a hint names. A key with more of them, such as ``name``, says little about its place.
_MOST_PLACES = 3

#: Keys from the top of a file. A list has ``[]`` after its key, a mapping by names ``.NAME``.
Place = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class _UnknownKey:
    """A key that its entry does not have, with its surroundings."""

    written: str
    #: The key in lower case, with underscores between its words.
    plain: str
    #: Keys from the top of the file to its entry.
    here: Sequence[str]
    #: Keys of that entry.
    possible: Collection[str]
    top: type[Entry] | None
    #: Nearest other places of the file at which the key is possible.
    places: Sequence[Place]

    @classmethod
    def at(cls, path: Path, possible: Collection[str], top: type[Entry] | None) -> _UnknownKey:
        written = str(path[-1])
        plain = re.sub(r"(?<=[a-z])(?=[A-Z][a-z])|-", "_", written).lower()
        here = [step for step in path[:-1] if isinstance(step, str)]
        places = _nearest(places_of(written, cast(type, top)), here) if top is not None else []
        return cls(written, plain, here, possible, top, places)

    @property
    def section(self) -> str:
        """Key of the top level under which it stands; empty at the top level."""
        return self.here[0] if self.here else ""

    @property
    def without_unit(self) -> str:
        return _UNIT.sub("", self.plain)


def hint(path: Path, possible: Collection[str], top: type[Entry] | None) -> str:
    """Return the end of a sentence on the unknown key at ``path``; empty if nothing is known.

    ``possible`` are the keys of its entry, and ``top`` is the entry of the whole file. The surest
    hint comes first: advice on that very key, a synonym, advice on its subject, a typing error,
    and another place of the file that has the key.
    """
    key = _UnknownKey.at(path, possible, top)
    if advice := _advice_on_key(key):
        return advice
    if synonym := _synonym(key):
        return _suggestion(key, synonym)
    if advice := _advice_on_subject(key):
        return advice
    if corrected := _corrected_spelling(key):
        return _suggestion(key, corrected)
    if key.places:
        return _other_place(key)
    is_near_admission = "admission" in possible or "clusters" in possible
    return _ADMISSION if is_near_admission and _OF_ADMISSION.search(key.plain) else ""


def _advice_on_key(key: _UnknownKey) -> str:
    """Return the entry of ``_ADVICE`` for the narrowest place around ``key``."""
    place = ".".join(key.here)
    for prefix in (f"{place}[].", f"{place}.", f"{key.section}.", ""):
        if advice := _ADVICE.get(prefix + key.plain):
            return advice
    return ""


def _synonym(key: _UnknownKey) -> str:
    """Return the possible key that differs only in its style or unit, or is a synonym."""
    for word in (key.plain, key.written.lower(), key.without_unit):
        for candidate in (*SYNONYMS.get(word, ()), word):
            if candidate in key.possible:
                return candidate
    return ""


def _advice_on_subject(key: _UnknownKey) -> str:
    """Return advice on a subject for which other programs have many keys."""
    is_of_hardware = key.section in ("hosts", "networks", "vrm")  # there, a backup is a spare part
    if not is_of_hardware and (lacking := not_modelled(key.plain)):
        return lacking
    if "pools" in key.here and means_stretching(key.plain):
        return STRETCHED_POOL
    if key.section in ("services", "vms") and _OF_REPLICATION.search(key.plain):
        return REPLICATION
    if key.plain.endswith("affinity"):
        return _APART if "anti" in key.plain else _RULE("keep-together", "")
    if key.section == "storage" and _OF_MIRRORING.search(key.plain) and not key.places:
        return _MIRRORED
    return ""


def _corrected_spelling(key: _UnknownKey) -> str:
    """Return the possible key of which ``key`` is a misspelling, if there is one."""
    if key.places:  # it is right elsewhere, so only a very similar key is a better guess
        similar = get_close_matches(key.written, key.possible, n=1, cutoff=0.85)
        return similar[0] if similar else ""
    close = closest(key.written, key.possible)
    return close if close and is_misspelt(key.written, close) else ""


def _suggestion(key: _UnknownKey, meant: str) -> str:
    """Return the hint to write ``meant``, or to move ``key`` into it if it is possible there."""
    inside = [place for place in key.places if _shared(place, [*key.here, meant]) > len(key.here)]
    if inside:
        example = EXAMPLES.get(meant, "")
        shown = f", such as {meant}: {example}" if f" {key.written}: " in example else ""
        return f"it belongs in {_either(inside)}{shown}"
    if key.without_unit != key.plain:
        return f"did you mean {meant}? Put the unit in the value"
    ours = (entry for _, entry in entries_of(key.top) if [*entry.key_names()] == [*key.possible])
    return f"did you mean {meant}?{_meaning(meant, ours)}"


def _other_place(key: _UnknownKey) -> str:
    """Return the hint on a key that is possible elsewhere in the file."""
    nearest = key.places[0]
    if not _is_on_the_way(nearest, key.here):
        return (
            f"valid keys: {', '.join(key.possible)}; if none of these fits, remove it; a key with "
            f"this name, which may mean something else, exists in {_either(key.places)}"
        )
    parent = nearest[:-1]
    there = (entry for place, entry in entries_of(key.top) if place == parent)
    return f"it belongs in {_either(key.places)}{_meaning(key.written, there, parent)}"


def _meaning(key: str, entries: Iterable[type[Entry]], place: Place = ()) -> str:
    """Return the first sentence on ``key``, since other programs use its word for other things."""
    texts = (descriptions_of(entry).get(key) for entry in entries)
    sentence = re.split(r"\.(?: |$)", next(filter(None, texts), ""))[0]
    sentence = sentence.replace("`of`", "'of'").replace("`", "")  # that key reads as a plain word
    example = EXAMPLES.get(f"{''.join(place[-1:]).removesuffix('[]')}.{key}", EXAMPLES.get(key, ""))
    if "such as" not in sentence and (example.startswith("[{") or key == "workload"):
        sentence += f", such as {example}"
    return sentence and f" ({sentence})"


@lru_cache(maxsize=100)  # a long file can have the same mistake in every entry
def places_of(key: str, top: type) -> list[Place]:
    """Return all places in a file where ``key`` is possible."""
    found = ((*place, key) for place, entry in entries_of(top) if key in entry.key_names())
    return list(dict.fromkeys(found))


def entries_of(kind: Any, place: Place = ()) -> Iterator[tuple[Place, type[Entry]]]:
    """Yield all entries that a value of the type ``kind`` can be or contain, with their places."""
    if isinstance(kind, type) and issubclass(kind, Entry):
        yield place, kind
        for key in kind.key_names():
            yield from entries_of(kind.type_of(key), (*place, key))
        return
    origin = get_origin(kind)
    if origin in (list, dict):
        place = (*place[:-1], place[-1] + ("[]" if origin is list else ".NAME"))
    for part in get_args(kind):
        yield from entries_of(part, place)


def _nearest(places: Sequence[Place], here: Sequence[str]) -> list[Place]:
    """Return the places that share most of their way with ``here``, and of these the shortest."""
    distances = {
        each: (-_shared(each, here), len(each), "".join(each).count("[")) for each in places
    }
    nearest = [each for each in places if distances[each] == min(distances.values())]
    return nearest if len(nearest) <= _MOST_PLACES else []


def _is_on_the_way(place: Place, here: Sequence[str]) -> bool:
    """Return whether ``place`` is inside the entry ``here``, or in an entry around it."""
    shared = _shared(place, here)
    return shared == len(here) or 0 < shared == len(place) - 1


def _shared(place: Place, here: Sequence[str]) -> int:
    keys = [step.removesuffix("[]").removesuffix(".NAME") for step in place[:-1]]
    return len(list(takewhile(lambda pair: pair[0] == pair[1], zip(keys, here, strict=False))))


def _either(places: Sequence[Place]) -> str:
    return " or ".join(
        ".".join(each) if len(each) > 1 else "the top level of the file" for each in places
    )
