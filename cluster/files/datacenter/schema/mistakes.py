"""Mistakes in a datacenter file: one sentence each, which begins with the place."""

from __future__ import annotations

import reprlib
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import islice
from typing import Any

from cluster.files.datacenter.schema.readers import Flaw, Path
from fusion.base.names import closest
from fusion.errors import InvalidInput

#: Examples of values by key, for mistakes on missing or invalid ones. Longer forms apply to one
#: kind of entry only.
EXAMPLES: Mapping[str, str] = {
    "delay": "5s",
    "model": "a40",
    "traffic": "[{from: [web-01], to: [db-01]}]",
    "from": "[web-01]",
    "traffic.to": "[db-01]",
    "packet": "1500B",
    "services": "[{name: shop, needs: [{any: web-*}]}]",
    "services.name": "shop",
    "needs": "[{any: web-*}]",
    "objective": "99.95%",
    "networks.mirrors": "[{name: copies, sources: [web-01], to: 99}]",
    "mirrors.name": "copies",
    "sources": "[web-01]",
    "mirrors.to": "{vlan: 99}",
    "networks.firewalls": "[{hosts: [cna-01], rules: [{planes: storage}]}]",
    "firewalls.hosts": "[cna-01]",
    "bandwidth.sent": "{average: 100Mbit/s}",
    "bandwidth.received": "{average: 100Mbit/s}",
    "average": "100Mbit/s",
    "burst": "50Mbit",
    "session": "1",
    "datacenter": "demo",
    "seed": "1",
    "speed": "1",
    "misses": "3",
    "hosts_per_actor": "1",
    "first_port": "17000",
    "clusters": "[{name: production}]",
    "clusters.name": "production",
    "clusters.admission.policy": "slots",
    "flavours": "{small: {vcpus: 1, mhz: 2000, memory: 2GiB}}",
    "hosts": "[{name: cna-01, sockets: 2, cores: 8, mhz: 2600, memory: 128GiB}]",
    "hosts.name": '"cna-{:02d}"',
    "hosts.nics.name": "eth0",
    "hosts.nics": "[{name: eth0, link: 10Gbit/s}]",
    "gpus": "{model: a40, passthrough: 1, shared: 1}",
    "faults.*": "{after: {kind: exponential, mean: 10m}}",
    "failure_rates.*": "{after: {kind: exponential, mean: 90d}}",
    "vms.name": '"web-{:02d}"',
    "count": "4",
    "first": "1",
    "sockets": "2",
    "cores": "8",
    "policy": "best_fit.py:BestFit",
    "mhz": "2600",
    "memory": "128GiB",
    "vcpus": "2",
    "link": "10Gbit/s",
    "flavour": "small",
    "vms.flavours": "[small, large]",
    "shares": "2000",
    "kind": "constant",
    "percent": "40",
    "workload": "{kind: constant, percent: 40}",
    "heartbeat": "{interval: 1s}",
    "vrm": "{standby: true}",
    "faults": "{host_crash: {after: {kind: exponential, mean: 10m}}}",
    "failure_rates": "{host_crash: {after: {kind: exponential, mean: 90d}, lasts: 1h}}",
    "offset": "30s",
    "bandwidth": "10Mbit/s",
    "down": "2s",
    "up": "5s",
    "mean": "40",
    "amplitude": "30",
    "period": "24h",
    "levels": "[{at: 0s, percent: 10}, {at: 5m, percent: 80}]",
    "at": "5m",
    "base": "5",
    "peak": "90",
    "mean_gap": "10m",
    "mean_burst": "1m",
    "file": "traces/web-01",
    "folder": "planetlab-20110303",
    "format": "bitbrains",
    "skip": "7d",
    "length": "24h",
    "created_at": "2h",
    "deleted_at": "8h",
    "after": "{kind: exponential, mean: 10m}",
    "lasts": "{kind: lognormal, median: 30s, sigma: 0.8}",
    "after.kind": "exponential",
    "lasts.kind": "exponential",
    "after.mean": "10m",
    "lasts.mean": "30s",
    "value": "30s",
    "low": "10s",
    "high": "60s",
    "shape": "1.5",
    "scale": "20m",
    "median": "30s",
    "sigma": "0.8",
    "between": "[host-vrm, host-host]",
    "planes": "[management, service]",
    "latency": "200ms",
    "storage.arrays": "[{name: san-1, datastores: [{name: ds-1, capacity: 10TiB}]}]",
    "arrays.name": "san-1",
    "datastores": "[{name: ds-1, capacity: 10TiB}]",
    "datastores.name": "ds-1",
    "capacity": "10TiB",
    "volumes": "[{size: 40GiB, datastore: ds-1}]",
    "size": "40GiB",
    "clients": "[{vms: [web-01], every: 1s}]",
    "clients.vms": "[web-01]",
    "program": '{run: [redis-server, --dir, "${DATA}"]}',
    "run": "[redis-cli, -h, redis-1, ping]",
    "ready": "{tcp: 2379}",
    "ready.tcp": "2379",
    "environment": '{ETCD_NAME: "${VM}"}',
    "files": '{redis.conf: "bind ${ADDRESS}"}',
    "probes": '[{name: database, tcp: "db-1:5432"}]',
    "client_environment": "{PGHOST: db-1}",
    "probes.name": "writes",
    "guest_cluster": "orders",
    "guest_clusters": '[{name: orders, vms: "db-{}"}]',
    "guest_clusters.name": "orders",
    "guest_clusters.vms": '"db-{}"',
    "guest_clusters.volume": "{size: 100GiB, thin: false}",
    "vms": "[{name: web-01, vcpus: 2, mhz: 2000, memory: 4GiB}]",
    "restarts_per_host": "8",
    "protected_vms_per_host": "4",
    "protected_vcpus_per_host": "8",
    "phi": "8",
    "iops": "20000",
    "tolerated_hosts": "1",
    "admission.cpu": "25",
    "admission.memory": "25",
    "spare-hosts.hosts": "[cna-08]",
    "admission.policy": "slots",
    "memory_profiles": "{cache: {zero: 10%, writes: [{set: 20%, rate: 30MiB/s}]}}",
    "memory_profile": "web-server",
    "disk": "desktop",
    "boot_iops": "150",
    "qos": "{read_iops: 500, write_iops: 500}",
    "read_iops": "500",
    "write_iops": "500",
    "weight": "2",
    "writes": "[{set: 400MiB, rate: 30MiB/s}]",
    "set": "400MiB",
    "rate": "30MiB/s",
    "migration": "{compression: zstd, downtime: 300ms}",
    "threads": "2",
    "rounds": "30",
    "sent_limit": "3",
    "per_host": "8",
    "per_cluster": "16",
    "floor": "100Mbit/s",
    "step": "50Mbit/s",
    "ceiling": "500Mbit/s",
    "hosts.networks": "[office, backup]",
    "networks": "{port_groups: [{name: web, vlan: 10}]}",
    "networks.switches": "[{name: production}]",
    "switches.name": "production",
    "uplinks": "[eth0]",
    "port_groups": "[{name: web, vlan: 10}]",
    "port_groups.name": "web",
    "port_group": "web",
    "vlan": "10",
    "vlans": "1-100",
    "trunk": "10-20,30",
    "native": "10",
    "subnet": "office",
    "subnets": "[{name: office, vlan: 10, network: 10.0.10.0/24}]",
    "subnets.name": "office",
    "subnets.network": "10.0.10.0/24",
    "gateway": "10.0.10.1",
    "reserved": "[10.0.10.2-10.0.10.9]",
    "address": "10.0.10.20",
    "physical_switches": "[{name: core}, {name: rack-1, racks: [rack-1], connected_to: [core]}]",
    "physical_switches.name": "core",
    "racks": "[rack-1]",
    "connected_to": "[core]",
    "security_groups": "[{name: web, rules: [{protocol: tcp, ports: 80}]}]",
    "security_groups.name": "web",
    "nics.security_groups": "[web]",
    "rules.ports": "80",
    "peer": "10.0.10.0/24",
    "port": "80",
    "vms.nics": "[{network: office}]",
    "network": "office",
    "gpu": "tesla-t4-1",
    "pinned_to": "cna-01",
    "experiment": "one-host-dies",
    "question": "What happens to my services when one host dies?",
    "duration": "100s",
    "faults.kind": "host_crash",
    "faults.at": "10s",
    "targets": "{role: host, count: 1}",
    "names": '["web-*", db-01]',
    "migrate": "{role: vm, count: 10}",
    "that": "vms_running_share >= 95%",
}


#: Entries of a list or mapping that a message shows.
MOST_SHOWN = 4
#: Names that a message lists in full, as many as there are figures and keys.
MOST_NAMES = 100
_SHORT = reprlib.Repr()
_SHORT.maxstring = 60

#: Keys that other programs have for those of the datacenter file.
SYNONYMS: Mapping[str, Sequence[str]] = {
    "ram": ("memory",),
    "mem": ("memory",),
    "cpu": ("vcpus", "cores"),
    "cpus": ("vcpus", "cores"),
    "ghz": ("mhz",),
    "storage": ("volumes", "capacity"),
    "disks": ("volumes",),
    "disk_size": ("volumes",),
    "datastore": ("volumes",),
    "nic": ("nics",),
    "network": ("nics",),
    "port_group": ("nics",),
    "for": ("lasts",),
    "ip": ("address", "network"),
    "allow": ("rules",),
    "host": ("initial_host",),
    "node": ("initial_host",),
    "replicas": ("count",),
    "number": ("count",),
    "quantity": ("count",),
    "load": ("workload",),
    "nodes": ("hosts",),
    "servers": ("hosts",),
    "machines": ("vms",),
    "network_cards": ("nics",),
    "interval": ("every",),
}


class DatacenterFileError(InvalidInput):
    """Invalid datacenter file; ``str`` returns one mistake per line."""

    def __init__(self, mistakes: Iterable[str]) -> None:
        self.mistakes = tuple(mistakes)
        super().__init__("\n".join(self.mistakes))


def place_of(path: Path) -> str:
    """Return ``path`` in the notation of messages: ``hosts[2].nics[0].link``."""
    text = ""
    for step in path:
        if isinstance(step, int) and not isinstance(step, bool):
            text += f"[{step}]"
        else:  # a key that is not text is named as YAML reads it
            key = step if isinstance(step, str) else "null" if step is None else str(step).lower()
            text += f".{key}" if text else key
    return text


def did_you_mean(written: str, possible: Collection[str], label: str = "possible") -> str:
    """Return the end of a sentence with the closest of ``possible``, or with all of them."""
    close = closest(written, possible)
    if close:
        return f"did you mean {close}?"
    if not possible:
        return "there is none"
    names = list(dict.fromkeys(possible))
    if len(names) > MOST_NAMES:
        return f"{label} for example: {', '.join(names[:MOST_SHOWN])}"
    return f"{label}: {', '.join(names)}"


def shown(value: object) -> str:
    """Return ``value`` as short text for a sentence, in the notation of the file."""
    if isinstance(value, dict):
        pairs = [f"{key}: {_inner(each)}" for key, each in islice(value.items(), MOST_SHOWN)]
        return f"{{{', '.join([*pairs, *_more(value)])}}}"
    if isinstance(value, list):
        return f"[{', '.join([*map(_inner, value[:MOST_SHOWN]), *_more(value)])}]"
    text = _SHORT.repr(value)
    return {"None": "nothing", "True": "true", "False": "false"}.get(text, text)


def _inner(value: object) -> str:
    """Return a value inside of another one; a nested one could be larger than memory."""
    if isinstance(value, dict | list):
        return "{…}" if isinstance(value, dict) else "[…]"
    return shown(value).strip("'")


def _more(value: Collection[object]) -> Sequence[str]:
    return ["…"] if len(value) > MOST_SHOWN else ()


def sentences(
    flaws: Iterable[Flaw], document: object, examples: Mapping[str, str] = EXAMPLES
) -> list[str]:
    """Return a sentence for each of the ``flaws`` of ``document``."""
    return [_sentence(each, document, examples) for each in flaws]


#: Meaning of the key that selects those of an entry.
_CHOICES: dict[str | int, str] = {"workload": "a kind of workload", "admission": "a policy"}


def _sentence(flaw: Flaw, document: object, examples: Mapping[str, str]) -> str:
    path = _written_path(flaw.path, document, keep_last=flaw.kind in ("missing", "kind"))
    example, value = _example(path, examples), flaw.value
    if value is None:
        return f"{place_of(path) or 'the file'}: empty; write a value, or leave the key out"
    match flaw.kind:
        case "sentence":
            text = str(flaw.details["sentence"])
        case "missing":
            text = f"missing{example}"
        case "unknown":
            text = f"unknown key; {_meant_key(str(path[-1]), flaw.details['possible'])}"
        case "key":
            text = "this key is not text; put it in quotes"
        case "kind":
            what = _CHOICES.get(path[-2], "a kind of distribution")
            hint = did_you_mean(str(value), flaw.details["possible"])
            text = f"{shown(str(value))} is not {what}; {hint}"
        case "list" if isinstance(value, dict):
            text = f"one entry without a list; begin it with a dash{example}"
        case "mapping" if isinstance(value, list) and not path:
            text = "the file is a list; write its keys without a dash before them"
        case _:
            text = f"{shown(value)} {_wrong(flaw, example)}"
    place = place_of(path)
    return f"{place}: {text}" if place else text


def _meant_key(written: str, keys: Collection[str]) -> str:
    """Return the end of a sentence with the key that was meant, or with all of them."""
    for meant in SYNONYMS.get(written.lower(), ()):
        if meant in keys:
            return f"did you mean {meant}?"
    return did_you_mean(written, keys, "possible here")


def _wrong(flaw: Flaw, example: str) -> str:
    """Return the problem with a value of the wrong type or range, and the correction."""
    match flaw.kind:
        case "whole":
            return f"is not a whole number{example}"
        case "number":
            return f"is not a number{example}"
        case "switch":
            return "is neither true nor false"
        case "text":
            return f"is not text; put it in quotes{example.replace('; write', ', or write')}"
        case "list":
            return f"is not a list; start each entry with a dash{example}"
        case "mapping":
            return f"is not a mapping{example or '; write key: value pairs'}"
        case "choice":
            *first, last = flaw.details["possible"]
            either = f"{', '.join(first)} or " if first else ""
            return f"is not possible; write {either}{last}"
        case "above":
            return f"is too small; it must be above {flaw.details['limit']:g}"
        case "least":
            return f"is too small; write at least {flaw.details['limit']:g}"
        case "most":
            return f"is too large; write at most {flaw.details['limit']:g}"
        case "empty":
            return f"is empty{example}"
    return f"is too long; at most {flaw.details['limit']:g} are possible"


def _example(path: Path, examples: Mapping[str, str]) -> str:
    """Return the end of a sentence with an example for the value at ``path``."""
    keys = [step for step in path if isinstance(step, str)]
    last = keys[-1] if keys else ""
    for wanted in (".".join(keys), ".".join(keys[-2:]), last, ".".join([*keys[-2:-1], "*"])):
        if wanted in examples:
            return f"; write for example {keys[-1]}: {examples[wanted]}"
    return ""


def _written_path(loc: Path, document: object, *, keep_last: bool) -> Path:
    """Return ``loc`` without the steps to what short forms in the document stand for."""
    path: list[str | int] = []
    here = document
    for index, step in enumerate(loc):
        inside: dict[Any, Any] = here if isinstance(here, dict) else _by_index(here)
        if step in inside:
            here = inside[step]
            path.append(step)
        elif keep_last and index == len(loc) - 1:
            path.append(step)
    return tuple(path)


def _by_index(value: object) -> dict[int, object]:
    return dict(enumerate(value)) if isinstance(value, list) else {}
