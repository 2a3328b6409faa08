"""Write docs/reference/faults.md from the table of fault kinds."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from cluster.cli.manual.markup import anchor_of
from cluster.files.datacenter.schema.fault_schema import effect_of
from fusion.chaos.faults.kinds import FaultKind, FaultMechanism, PartyRole
from fusion.chaos.faults.parameters import Key

PAGE = Path(__file__).parent.parent / "docs" / "reference/faults.md"

_HEAD = """\
<!-- Written by scripts/write_fault_reference.py from the table of fault kinds. Do not edit. -->

# Fault kinds

This page lists all faults that you can inject: [by hand](../guides/chaos-live.md), in an
[experiment](../guides/chaos.md), in a [branch](../guides/simulation.md) of a run, or at random
with a datacenter file's [`faults`](datacenter-file.md#faults) key. Parameters have the same name
everywhere: `--percent 50` on the command line is `percent: 50` in a file.
"""

#: Introduction of each section, in the order of the page.
_SECTIONS = {
    "Host faults": """\
After the fault is healed, a host that is powered on again still needs its `boot` time from the
datacenter file. A host that is already powered off, for example on standby, stays off, and the
fault has no effect. A host that boots during `slow_host` or `clock_offset` is affected again.
""",
    "Guest faults": """\
These faults follow their VM. They affect it on whichever host its guest is running, and wait while
the guest isn't running. This is the same in live and simulated datacenters:

- **While the VM is migrating**, the fault takes effect immediately, at the source. A crashed guest
  boots during the migration, and continues booting at the destination, or at the source if the
  migration fails. Extra load and writes move with the VM.
- **While it is paused** for the handover or by an operator, or frozen by its host, the fault waits
  until the VM resumes, on any host.
- **While it is booting, rebooting, failing over or stopped**, the fault waits until it has booted.
- **On a hung host**, the fault waits until the host resumes or the VM has booted elsewhere.
- **On a host that is cut off**, the fault takes effect for as long as that host may run the VM.

A crash hits each VM once, and waits for it until the end of the experiment if necessary. Extra
load, writes and traffic stop on schedule, whether or not the VM was running. If a VM was never
affected, the experiment is inconclusive and says why.
""",
    "VRM and gateway faults": """\
The VRM is the management server, and the gateway runs the clients that send requests to VMs.
""",
    "Storage faults": """\
These affect arrays, their nodes, and [datastores](../features/volumes.md).
""",
    "Link faults": """\
These affect the messages between the targets and their peers, and have three more parameters:

| parameter | default | meaning |
|---|---|---|
| `peers` | all others | the other ends of the links (`--peer`) |
| `direction` | `both` | `both`, `out` or `in`, as seen from the targets |
| `planes` | all | the networks: `management`, `storage`, `migration`, `service` (`--plane`) |

[Network splits](../features/splits.md) explains the consequences for pairs, pools, majorities and
added hosts. A fault is refused if its targets and peers have no traffic on its planes.

Random faults in a datacenter file have [their own keys](datacenter-file.md#faults) for these.

Latency, loss and cuts affect migrations, but `bandwidth` doesn't slow them down, and is refused if
`migration` is its only plane. This is because it counts the real size of messages, and only a
sample of the memory pages is actually sent (`data_plane.sample`), or none in a simulation. To test
slow migrations, lower `migration_network` in the datacenter file and compare the results. That
bandwidth paces all pages. It applies per host and direction, is shared by the host's migrations,
and can't change while the host is up. One message uses at most a tenth of a second of it.
""",
    "Network faults": """\
These need a [distributed switch](../features/network.md).

    fusion chaos inject uplink_down cna-01.eth0 --for 30s
    fusion chaos inject switch_down r1 --for 30s
    fusion chaos inject late_ports cna-01 --delay 5s --for 2m
    fusion chaos inject wrong_vlan web-01 --vlan 20 --for 30s
    fusion net trace client web-01 --port 80        # shows the cause

An uplink is a host NIC, with a name such as `cna-01.eth0`. When an uplink or its physical switch
fails, the host uses its other uplinks, according to `bonding`. If the NIC also carries other
`planes` and no other NIC does, the host is cut off on those planes, as with `partition`. If an
uplink has several faults, the worst one applies.

`closed_port`, `wrong_vlan` and `blocked_clients` are errors in the VRM's configuration. They are
injected and healed only while the VRM is up, and move with their VMs from host to host. Your own
port settings are kept. An incorrect rule in a
[host firewall](../features/network.md#host-firewalls) isolates the host, as `partition` does.
""",
    "Site faults": """\
`site_partition` needs a [second site](../features/sites.md). With one site, `site_loss` is a
[power cut](../features/availability.md#a-power-cut).
""",
}

_SECTION_OF_MECHANISM = {
    FaultMechanism.GUEST: "Guest faults",
    FaultMechanism.DATASTORE: "Storage faults",
    FaultMechanism.LINK: "Link faults",
    FaultMechanism.UPLINK: "Network faults",
    FaultMechanism.PORT: "Network faults",
    FaultMechanism.SITE: "Site faults",
}
_SECTION_OF_TARGET = {
    PartyRole.HOST: "Host faults",
    PartyRole.VRM: "VRM and gateway faults",
    PartyRole.VRM_NODE: "VRM and gateway faults",
    PartyRole.GATEWAY: "VRM and gateway faults",
    PartyRole.ARRAY: "Storage faults",
    PartyRole.ARRAY_NODE: "Storage faults",
}
_NEEDS = {
    PartyRole.VRM_NODE: "a [standby VRM](../features/management.md)",
    PartyRole.ARRAY_NODE: "an [array with a standby](../features/splits.md)",
}


def reference() -> str:
    """Return the text of the page."""
    sections: dict[str, list[FaultKind]] = {title: [] for title in _SECTIONS}
    for kind in FaultKind:
        spec = kind.spec
        sections[
            _SECTION_OF_MECHANISM.get(spec.mechanism) or _SECTION_OF_TARGET[spec.targets[0]]
        ].append(kind)
    parts = [_HEAD, "| group | kinds |\n|---|---|"]
    for title, kinds in sections.items():
        links = ", ".join(f"[`{kind}`](#{kind})" for kind in kinds)
        parts.append(f"| [{title}](#{anchor_of(title)}) | {links} |")
    parts.append("")
    for title, kinds in sections.items():
        parts += [f"## {title}\n", _SECTIONS[title], *(_section(kind) for kind in kinds)]
    return "\n".join(parts)


def _section(kind: FaultKind) -> str:
    text = f"{effect_of(kind)} {kind.spec.details}".strip()
    return f"### {kind}\n\n{text}\n\n" + "".join(f"- {fact}\n" for fact in _facts(kind))


def _facts(kind: FaultKind) -> Iterator[str]:
    spec = kind.spec
    roles = ", ".join(f"`{role}`" for role in spec.targets)
    optional = (
        "required if there are two"
        if spec.only_target == "site"
        else "there is only one, so omit it"
    )
    yield f"Targets: {roles}" + (f" ({optional})" if spec.only_target else "")
    if spec.keys:
        yield f"Parameters: {', '.join(_parameter(key) for key in spec.keys)}"
    if spec.can_be_timed:
        yield "The duration (`lasts`, `--for`) is optional"
    elif not spec.has_duration:
        yield "Has no duration (`lasts`, `--for`)"
    if spec.targets[0] in _NEEDS:
        yield f"Needs {_NEEDS[spec.targets[0]]}"
    if spec.needs_switch and spec.mechanism is FaultMechanism.GUEST:
        yield "Needs a [distributed switch](../features/network.md)"
    if not spec.in_plans:
        yield "Not allowed in a datacenter file's `faults`"
    if spec.plan_keys:
        names = [
            f"`{key.name}`" + (" (required)" if key.field in spec.required else "")
            for key in spec.keys
            if key.field in spec.plan_keys
        ]
        yield f"A datacenter file's `faults` accepts only {' and '.join(names)}"
    if spec.by_rack:
        yield "In a datacenter file's `faults`, `rack_share` (default 0) of them hit a whole rack"


def _parameter(key: Key) -> str:
    if key.default is None:
        return f"`{key.name}` (required, such as `{key.example}`)"
    return f"`{key.name}` (default {key.default:g})"


if __name__ == "__main__":
    PAGE.write_text(reference(), encoding="utf-8")
