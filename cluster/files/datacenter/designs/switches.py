"""Distributed switches on new hosts, which may lack the NICs that were their uplinks."""

from __future__ import annotations

from cluster.files.datacenter.designs.dropped import DroppedList
from cluster.files.datacenter.designs.flat import FlatFile
from cluster.files.datacenter.designs.trees import Tree, entries
from cluster.files.datacenter.schema.host_schema import HostGroup


def fit_uplinks(flat: FlatFile, new_hosts: list[Tree], dropped: DroppedList) -> None:
    """Give all NICs to the first switch, unless all ``new_hosts`` have the former uplinks."""
    networks = flat.file.networks
    if networks is None or "networks" not in flat.tree:
        return
    uplinks = {name for switch in networks.switches for name in switch.uplinks or ()}
    if all(uplinks <= _nics(host) for host in new_hosts):
        return
    first, *others = entries(flat.tree, "networks.switches")
    first.pop("uplinks", None)
    why = "the new hosts have different NICs"
    dropped.add("networks.switches.uplinks", [switch.name for switch in networks.switches], why)
    if others:
        flat.tree["networks"]["switches"] = [first]
        first.pop("vlans", None)
        for group in entries(flat.tree, "networks.port_groups"):
            group.pop("switch", None)
        names = (switch.name for switch in networks.switches[1:])
        dropped.add("networks.switches", names, f"{why}; the port groups are on {first['name']}")


def _nics(host: Tree) -> set[str]:
    if "nics" not in host:
        return {nic.name for nic in HostGroup.nics}
    return {str(nic.get("name")) for nic in entries(host, "nics")}
