"""Operating systems that clients can choose for VMs. The emulator tells only the families apart."""

from __future__ import annotations

from typing import Any

#: Identity, name, and whether the guest takes more processors and memory while it runs.
_VERSIONS = {
    "windows": [
        (26, "Windows Server 2008 R2 Standard 64bit", True),
        (201, "Other Windows (32 bit)", True),
        (202, "Other Windows (64 bit)", True),
    ],
    "linux": [
        (301, "Other Linux (32 bit)", True),
        (302, "Other Linux (64 bit)", True),
    ],
    "other": [
        (401, "Other (32 bit)", False),
        (402, "Other (64 bit)", False),
    ],
}


def _version(identity: int, name: str, family: str, *, hot_plug: bool) -> dict[str, Any]:
    return {
        "id": identity,
        "versionDes": name,
        "cpuQuantityLimit": 255,
        "cpuSocketLimit": 255,
        "memQuantityLimit": 4096,
        "defaultCPUQuantity": 1,
        "defaultMemoryQuantity": 2,
        "supportCpuHotPlug": hot_plug,
        "supportMemHotPlug": hot_plug and family == "linux",
        "supportDiskHotPlug": True,
        "supportUEFIFirmware": False,
    }


OS_CATALOGUE = {
    family: [_version(identity, name, family, hot_plug=hot) for identity, name, hot in versions]
    for family, versions in _VERSIONS.items()
}

#: Keyboards of consoles.
KEYBOARDS = {"vmVncKeymapSettings": [{"vncKeymapId": 7, "vncKeymapDes": "English (US)"}]}
