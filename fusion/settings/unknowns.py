"""Kinds of facts that a datacenter file can mark as unknown."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class UnknownKind(StrEnum):
    """Kind of fact. The comments say what it is about."""

    RACK = "rack"  # a host
    ARRAY = "array"  # a datastore of an array
    TYPE = "type"  # a datastore of an array, which may really be on the disks of hosts
    VSAN = "vsan"  # a pool, which may really be on an array
    REPLICATION = "replication"  # a local datastore
    NOT_MODELLED = "not_modelled"  # any datastore
    OTHER_CLUSTERS = "other_clusters"  # a cluster that the file lacks
    CLUSTER_VMS = "cluster_vms"  # a cluster of which the file has only the hosts
    SHARED_DATASTORES = "shared_datastores"  # a datastore that other clusters use too
    SHARED_VCENTER = "shared_vcenter"  # a VM that manages other clusters too
    SHARED_SERVICES = "shared_services"  # a VM that may have peers in other clusters
    DATASTORE = "datastore"  # a VM whose disks may be on another datastore
    CAPACITY = "capacity"  # a datastore of unknown size
    COPIES = "copies"  # a pool
    PREFERRED_HOST = "preferred_host"  # the first host of a two-node vSAN
    HA = "ha"  # a cluster in which HA is assumed to be on
    NO_HA = "no_ha"  # a cluster in which HA is assumed to be off
    STORAGE_FAULT = "storage_fault"  # a cluster that may restart VMs after a storage loss
    MANAGER = "manager"  # a VM that may run vCenter or the VRM
    QDEVICE = "qdevice"  # a cluster that may have one more vote
    AUTOSTART = "autostart"  # a VM that may start with its host
    INITIAL_HOST = "initial_host"  # a VM that may run on any host of its cluster
    MHZ = "mhz"  # a host
    MEMORY_USED = "memory_used"  # a cluster whose VMs have estimates
    HOST_MEMORY = "host_memory"  # a host that uses more memory than the file accounts for

    # These follow from other keys of the file than ``unknown``.
    MEASURED_DOM0 = "measured_dom0"  # a host
    STORAGE_MEMORY = "storage_memory"  # a host whose storage gets no memory
    REPLICA_RULE = "replica_rule"  # a VM that HA could send to a host without a copy


@dataclass(frozen=True, slots=True)
class Unknown:
    """Fact about the part of a datacenter that has this ``name``."""

    kind: UnknownKind
    name: str
    detail: str = ""  # the assumed value, or the property that is not modelled
    foreign_bytes: int = 0  # space that other clusters take of a shared datastore
    memory_bytes: int = 0  # of a host, which may be in use although the model gives it to VMs
