"""Flags of procedures: those that a host obeys, and the refusal of all others."""

from __future__ import annotations

from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError

#: The running VM, the one of the next start, and the limit in place of the size.
LIVE, CONFIG, MAXIMUM = 1, 2, 4
#: A document with passwords, and that of the next start.
SECURE, INACTIVE = 1, 2
PEER_TO_PEER = 2

_POWER_BUTTON = 1
_TEXTS_ARE_READ = 4  # the client accepts texts among typed parameters

#: Flags that are obeyed, by procedure. One that is not listed has none. Some ask for what is so
#: anyway, such as the removal of files that no VM has here.
OBEYED = {
    "ConnectOpen": 0x3,  # read-only; without aliases, which only clients have
    "ConnectGetAllDomainStats": 0xE00000FF,  # filters; without waiting, with backing files, strict
    "ConnectGetDomainCapabilities": 0x1,  # without deprecated features of processors
    "ConnectListAllDomains": 0xFFFF,
    "ConnectListAllInterfaces": 0x3,
    "ConnectListAllNetworks": 0x3F,
    "ConnectListAllNodeDevices": 0xFFFFFFFF,
    "ConnectListAllSecrets": 0xF,
    "ConnectListAllStoragePools": 0xFFFFF,
    "DomainBlockStatsFlags": _TEXTS_ARE_READ,
    "DomainDestroyFlags": 0x1,  # graceful: no process has to be killed
    "DomainGetCPUStats": _TEXTS_ARE_READ,
    "DomainGetJobStats": 0x3,  # of the last job, of which none is kept
    "DomainGetMessages": 0x7,
    "DomainGetMetadata": LIVE | CONFIG,
    "DomainGetVcpuPinInfo": LIVE | CONFIG,
    "DomainGetVcpusFlags": LIVE | CONFIG | MAXIMUM,
    "DomainGetXMLDesc": SECURE | INACTIVE,
    "DomainListAllCheckpoints": 0xF,
    "DomainListAllSnapshots": 0x7FF,
    "DomainMigrateBegin3Params": 0xFFFFFFFF,  # refused with any flags, for a better reason
    # Defined at the destination only, without other changes meanwhile, whatever its disks cache.
    "DomainMigratePerform3Params": LIVE | PEER_TO_PEER | 0x8 | 0x10 | 0x100 | 0x200,
    "DomainReboot": _POWER_BUTTON,
    "DomainSetMemoryFlags": LIVE | CONFIG | MAXIMUM,
    "DomainSetVcpusFlags": LIVE | CONFIG | MAXIMUM,
    "DomainShutdownFlags": _POWER_BUTTON,
    # A VM with stored memory or snapshots is refused, and none has NVRAM, a TPM or checkpoints.
    "DomainUndefineFlags": 0x7F,
    "NetworkGetXMLDesc": 0x1,  # inactive: the same
    "StoragePoolGetXMLDesc": 0x1,
    "StorageVolCreateXML": 0x1,  # with room for metadata, which takes none
}

_STARTS = {
    0x1: "start a VM paused",
    0x2: "destroy a VM when you disconnect",
    0x8: "start a VM without its stored memory",
}
_BY_AGENT = {0x2: "query a guest agent"}

#: What refused flags ask for, where users are likely to give them.
_WISHES = {
    "DomainCreateXML": _STARTS,
    "DomainCreateWithFlags": _STARTS,
    "DomainReboot": _BY_AGENT,
    "DomainShutdownFlags": _BY_AGENT,
    "DomainGetVcpusFlags": {0x8: _BY_AGENT[0x2]},
    "DomainSetVcpusFlags": {0x8: _BY_AGENT[0x2]},
    "DomainMigratePerform3Params": {
        0x20: "leave a VM paused at its destination",
        0x40: "copy volumes, which all hosts share",
        0x400: "move a VM that is off",
        0x800: "choose the compression; use 'fusion vm migrate'",
        0x2000: "choose how a migration converges; use 'fusion vm migrate'",
    },
    "StorageVolDelete": {0x1: "overwrite a volume", 0x2: "delete a volume's snapshots"},
}

_VALIDATE = 1


def check_flags(procedure: str, flags: int) -> None:
    """Raise ``LibvirtError`` if a host would ignore one of ``flags``."""
    others = flags & ~OBEYED.get(procedure, 0)
    if not others:
        return
    if procedure == "DomainDefineXMLFlags" and others == _VALIDATE:
        # After this code, "virsh edit" tries again without the flag.
        raise LibvirtError(Code.NO_SUPPORT, "this host cannot validate XML against a schema")
    for flag, wish in _WISHES.get(procedure, {}).items():
        if others & flag:
            raise LibvirtError(
                Code.ARGUMENT_UNSUPPORTED, f"this host cannot {wish} (flag {flag:#x})"
            )
    raise LibvirtError(
        Code.INVALID_ARGUMENT, f"unsupported flags ({others:#x}) in function vir{procedure}"
    )
