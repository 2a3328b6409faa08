"""VMs and templates in the JSON of FusionCompute."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from hashlib import sha256
from typing import Any

from cluster.frontends.identities import Urns, uuid_of
from cluster.frontends.rest.labels import IS_TEMPLATE, labels_of, shown_name
from cluster.frontends.rest.views.network_cards import nic_view, nic_views
from cluster.frontends.rest.views.storage_types import StorageTypes
from cluster.rpc.v1 import clones_pb2, common_pb2, network_pb2, vrm_pb2
from fusion.base.volume_id import VolumeId
from fusion.units import GIB, MIB

#: The product has no status of its own for some states, which are short.
STATUS = {
    common_pb2.VM_STATE_CREATING: "creating",
    common_pb2.VM_STATE_STOPPED: "stopped",
    common_pb2.VM_STATE_STARTING: "starting",
    common_pb2.VM_STATE_RUNNING: "running",
    common_pb2.VM_STATE_STOPPING: "stopping",
    common_pb2.VM_STATE_REBOOTING: "stopping",
    common_pb2.VM_STATE_PAUSING: "running",
    common_pb2.VM_STATE_PAUSED: "pause",
    common_pb2.VM_STATE_RESUMING: "starting",
    common_pb2.VM_STATE_HIBERNATING: "hibernating",
    common_pb2.VM_STATE_HIBERNATED: "hibernated",
    common_pb2.VM_STATE_MIGRATING: "migrating",
    common_pb2.VM_STATE_FAULT_RESUMING: "fault-resuming",
    common_pb2.VM_STATE_DELETING: "shutting-down",
    common_pb2.VM_STATE_UNKNOWN: "unknown",
}

#: States of a VM on its way to another host after the loss of its own.
_RESTARTING = (
    common_pb2.VM_STATE_STOPPED,
    common_pb2.VM_STATE_STARTING,
    common_pb2.VM_STATE_FAULT_RESUMING,
)


def vm_status(vm: vrm_pb2.Vm) -> str:
    """Return the status of a VM, as clients know it."""
    if vm.failing_over and vm.state in _RESTARTING:
        return STATUS[common_pb2.VM_STATE_FAULT_RESUMING]
    return STATUS.get(vm.state, "unknown")


#: Systems by the value in specifications, as clients know them.
OS_TYPES = {"": "Linux", "linux": "Linux", "windows": "Windows", "other": "Other"}

#: Versions for VMs whose client gave none: others of 64 bits.
OS_VERSIONS = {"Linux": 302, "Windows": 202, "Other": 402}

#: Console of VMs on hosts, which refuses connections: clients fail without an address.
CONSOLE = {"hostIp": "127.0.0.1", "vncPort": 1, "vncPassword": ""}
NO_CONSOLE = {"hostIp": "", "vncPort": -1, "vncPassword": ""}

#: Writes an emulated instant as FusionCompute does.
Date = Callable[[float], str | None]


def template_id(template: clones_pb2.Template) -> str:
    """Return the identity of a template, in the form of those of VMs, which have no letters."""
    return labels_of(template.spec).get(template_label(template.name)) or id_by_name(template.name)


def template_label(name: str) -> str:
    """Return the label with the identity that a client's template ``name`` got.

    It has the name, since VMs and templates that are made of the template inherit its labels.
    """
    return f"templateId.{name}"


def id_by_name(text: str) -> str:
    """Return an identity that is made of ``text``, as that of templates of the command line."""
    return f"i-F{sha256(text.encode()).hexdigest()[:7].upper()}"


def vm_view(
    urns: Urns,
    types: StorageTypes,
    vm: vrm_pb2.Vm,
    ports: Sequence[network_pb2.PortStatus] | None,
    date: Date,
) -> dict[str, Any]:
    """Return a VM with its ``ports``; ``None`` without a distributed switch."""
    spec = vm.spec
    common = _common(urns, types, vm.id, spec)
    labels = common.pop("labels")
    running = vm.state == common_pb2.VM_STATE_RUNNING
    cluster = urns.of("clusters", spec.cluster)
    bound = bool(spec.pinned_to)
    common["vmConfig"]["nics"] = nic_views(urns, vm, ports, labels)
    return common | {
        "createTime": date(vm.created_s),
        "group": labels.get("group", vm.group),
        "location": urns.of("hosts", spec.pinned_to) if bound else cluster,
        "locationName": spec.pinned_to or spec.cluster,
        "isBindingHost": bound,
        "hostUrn": urns.of("hosts", vm.host) if vm.host else None,
        "hostName": vm.host or None,
        "status": vm_status(vm),
        "pvDriverStatus": "running" if running else "notRunning",
        "isTemplate": IS_TEMPLATE in labels,
        "vncAcessInfo": CONSOLE if vm.host else NO_CONSOLE,
        "vmRebootConfig": _at_restart(vm.spec, vm.at_restart),
    }


def template_view(
    urns: Urns, types: StorageTypes, template: clones_pb2.Template, date: Date
) -> dict[str, Any]:
    """Return a template, which FusionCompute treats as a VM that cannot run."""
    common = _common(urns, types, template_id(template), template.spec, name=template.name)
    labels = common.pop("labels")
    vm = vrm_pb2.Vm(id=template_id(template), spec=template.spec)
    cards = range(max(len(template.spec.vnics), 1))  # KubeOperator reads the first one
    common["vmConfig"]["nics"] = [nic_view(urns, vm, index, None) for index in cards]
    return common | {
        "createTime": date(template.taken_s),
        "group": labels.get("group", ""),
        "location": common["clusterUrn"],
        "locationName": template.spec.cluster,
        "isBindingHost": False,
        "hostUrn": None,
        "hostName": None,
        "status": "stopped",
        "pvDriverStatus": "notRunning",
        "isTemplate": True,
        "vncAcessInfo": CONSOLE if vm.host else NO_CONSOLE,
        "vmRebootConfig": _at_restart(template.spec, vm.at_restart),
    }


def _common(
    urns: Urns, types: StorageTypes, identity: str, spec: common_pb2.VmSpec, name: str = ""
) -> dict[str, Any]:
    """Return what VMs and templates have, and their ``labels``."""
    labels, urn = labels_of(spec), urns.both("vms", identity)
    disks = [
        disk_view(urns, types, identity, position, volume)
        for position, volume in enumerate(spec.volumes)
    ]
    os_type = labels.get("osOptions.osType") or OS_TYPES.get(spec.guest_system, "Other")
    return {
        **urn,
        "uuid": uuid_of(urn["urn"], labels),
        "name": labels.get("name") or name or shown_name(spec, labels),
        "arch": "x86_64",
        "description": labels.get("description", ""),
        "clusterUrn": urns.of("clusters", spec.cluster),
        "clusterName": spec.cluster,
        "dataStoreUrns": list(dict.fromkeys(disk["datastoreUrn"] for disk in disks)),
        "isLinkClone": False,
        "deleteTime": None,
        "toolInstallStatus": labels.get("tools", "empty"),
        "toolsVersion": "",
        "cdRomStatus": "fill" if "cdRom.path" in labels else "empty",
        "idle": 0,
        "vmType": 0,
        "drStatus": 9,  # no disaster recovery
        "rpoStatus": 0,
        "initSyncStatus": 0,
        "objectPrivs": [],
        "additionalStatus": [],
        "isMultiDiskSpeedup": False,
        "parentObjUrn": labels.get("parentObjUrn") or urns.site,
        "params": {"externalUuid": labels["externalUuid"]} if "externalUuid" in labels else {},
        "osOptions": {
            "osType": os_type,
            "osVersion": _whole(labels, "osOptions.osVersion", OS_VERSIONS.get(os_type, 402)),
            "guestOSName": labels.get("osOptions.guestOSName", ""),
            "hostname": labels.get("osOptions.hostname", spec.name),
        },
        "vmConfig": {
            "cpu": cpu_view(spec),
            "memory": memory_view(spec),
            "disks": disks,
            "nics": [],
            "usb": [],
            "gpu": [
                {
                    "gpuUrn": urns.of("gpus", spec.gpu),
                    "mode": "share" if spec.gpu_shared else "passthrough",
                }
            ]
            if spec.gpu
            else [],
            "properties": {
                "bootOption": labels.get("properties.bootOption", "disk"),
                "bootFirmware": labels.get("properties.bootFirmware", "BIOS"),
                "isEnableHa": spec.ha,
                "vmFaultProcess": FAULT_RESPONSES[spec.on_guest_fault],
                "reoverByHost": False,
                "clockMode": labels.get("properties.clockMode", "freeClock"),
                "vmVncKeymapSetting": _whole(labels, "properties.vmVncKeymapSetting", 7),
                "isHpet": labels.get("properties.isHpet") == "true",
                "secureVmType": labels.get("properties.secureVmType", ""),
                "isEnableFt": spec.HasField("fault_tolerance"),
                "realtime": spec.cpu.realtime,
            },
        },
        "labels": labels,
    }


FAULT_RESPONSES = {
    common_pb2.GUEST_FAULT_RESPONSE_RESTART: "reboot",
    common_pb2.GUEST_FAULT_RESPONSE_STOP: "shutdown",
    common_pb2.GUEST_FAULT_RESPONSE_LEAVE: "notprocess",
    common_pb2.GUEST_FAULT_RESPONSE_FAILOVER: "ha",
}


def _whole(labels: Mapping[str, str], name: str, default: int) -> int:
    value = labels.get(name, "")
    return int(value) if value.isascii() and value.isdigit() else default


def cpu_view(spec: common_pb2.VmSpec) -> dict[str, Any]:
    return {
        "quantity": spec.vcpus,
        "coresPerSocket": 1,
        "reservation": round(spec.cpu.reservation_mhz),
        "weight": spec.cpu.shares,
        "limit": round(spec.cpu.limit_mhz),
        "cpuHotPlug": 1 if spec.guest_system in ("", "linux") else 0,
        "cpuBindType": "bind" if spec.numa.cpus else "nobind",
        "cpuPolicy": "dedicated" if spec.numa.cpus else "shared",
        "affinitySet": [*spec.numa.cpus],
    }


def memory_view(spec: common_pb2.VmSpec) -> dict[str, Any]:
    size_mb = spec.memory_bytes // MIB
    return {
        "quantityMB": size_mb,
        "reservation": spec.memory_reservation_bytes // MIB,
        "weight": size_mb * 10,
        "limit": size_mb,
        "memHotPlug": 1 if spec.guest_system in ("", "linux") else 0,
        "hugePage": "4K",
    }


def _at_restart(present: common_pb2.VmSpec, change: vrm_pb2.ReconfigureVmOrder) -> dict[str, Any]:
    """Return the size that a VM has from its next restart on."""
    spec, paths = common_pb2.VmSpec(), change.mask.paths
    spec.CopyFrom(present)
    if "vcpus" in paths:
        spec.vcpus = change.spec.vcpus
    if "memory_bytes" in paths:
        spec.memory_bytes = change.spec.memory_bytes
    return {"cpu": cpu_view(spec), "memory": memory_view(spec)}


def volume_id_of(vm: str, position: int, volume: common_pb2.Volume) -> str:
    """Return the identity of the volume at ``position`` of the list of VM ``vm``."""
    if volume.id_number:
        return str(VolumeId(volume.id_number, volume.id_index))
    digits = vm[2:]
    return str(VolumeId(int(digits) if digits.isdigit() else 0, volume.index or position))


def disk_view(
    urns: Urns, types: StorageTypes, vm: str, position: int, volume: common_pb2.Volume
) -> dict[str, Any]:
    identity, qos = volume_id_of(vm, position, volume), volume.qos
    urn = urns.of("volumes", identity)
    return {
        "sequenceNum": (volume.index or position) + 1,
        "quantityGB": whole_gb(volume.size_bytes),
        "datastoreUrn": urns.of("datastores", volume.datastore),
        "datastoreName": volume.datastore,
        "volumeUrn": urn,
        "volumeUuid": uuid_of(urn, {}),
        "volumeUrl": "",
        "diskName": volume.name or identity,
        "isThin": volume.thin,
        "isDataCopy": False,
        "indepDisk": False,
        "persistentDisk": True,
        "systemVolume": position == 0,
        "pciType": BUS,
        "volType": 1 if volume.thin else 0,
        "type": "share" if volume.shared else "normal",
        "storageType": types.of(volume.array),
        "volumeFormat": VOLUME_FORMAT,
        "maxReadBytes": round(qos.read_bytes_s) >> 10,
        "maxWriteBytes": round(qos.write_bytes_s) >> 10,
        "maxReadRequest": round(qos.read_iops),
        "maxWriteRequest": round(qos.write_iops),
    }


VOLUME_FORMAT = "raw"
BUS = "VIRTIO"


def whole_gb(size_bytes: int) -> int:
    """Return a size in whole GB, at least one: clients refuse fractions."""
    return max(1, -(-size_bytes // GIB))


def vm_counts(vms: Iterable[vrm_pb2.Vm]) -> dict[str, int]:
    """Return the number of VMs by status. Those that neither run nor rest count in ``total``."""
    counts = Counter(map(vm_status, vms))
    return {
        "total": counts.total(),
        "running": counts["running"],
        "stopped": counts["stopped"],
        "fault": counts["unknown"] + counts["fault-resuming"],
        "hibernated": counts["hibernated"],
    }
