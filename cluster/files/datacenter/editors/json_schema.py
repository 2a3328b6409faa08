"""JSON Schema of datacenter files."""

from __future__ import annotations

from cluster.files.datacenter.editors.base_rules import allow_base
from cluster.files.datacenter.editors.builder import Builder, Schema
from cluster.files.datacenter.schema.schema import LATER_NAMES, DatacenterFile
from cluster.files.datacenter.schema.vm_schema import VmGroup


def datacenter_schema() -> Schema:
    """Return the schema of a whole file."""
    builder = Builder()
    found = builder.document(DatacenterFile, "fusion datacenter file")
    for later, first in LATER_NAMES.items():
        found["properties"][later] = found["properties"][first]
    require_sizes(builder)
    allow_base(builder, found)
    return found


def require_sizes(builder: Builder) -> None:
    """Add the rule that VMs have vCPUs and memory, unless a flavour or traces have them."""
    traces = {"properties": {"kind": {"const": "traces"}}}
    sources = [
        {"required": ["flavour"]},
        {"required": ["flavours"]},
        {"required": ["workload"], "properties": {"workload": traces}},
    ]
    rule = {"if": {"anyOf": sources}, "else": {"required": ["vcpus", "memory"]}}
    builder.definition(VmGroup).update(rule)
