"""Errors in the form that clients of libvirt expect."""

from __future__ import annotations

from enum import IntEnum

from cluster.frontends.libvirt.protocol.procedures import LAYOUTS


class Code(IntEnum):
    """Numbers of libvirt's virterror.h."""

    INTERNAL_ERROR = 1
    NO_SUPPORT = 3
    INVALID_ARGUMENT = 8
    XML_ERROR = 27
    READ_ONLY = 29
    RPC = 39
    NO_DOMAIN = 42
    NO_NETWORK = 43
    NO_POOL = 49
    NO_VOLUME = 50
    OPERATION_INVALID = 55
    CONFIG_UNSUPPORTED = 67
    TIMEOUT = 68
    ARGUMENT_UNSUPPORTED = 74
    NO_METADATA = 80


#: The part of libvirt that reports an error, for its text; the hypervisor's driver.
_FROM_QEMU = 10
_LEVEL_ERROR = 2
_LAYOUT = LAYOUTS.record(
    "code:int part:int message:string? level:int domain:domain?"
    " text1:string? text2:string? text3:string? number1:int number2:int network:network?"
)


class LibvirtError(Exception):
    """Error that a client gets in place of results."""

    def __init__(self, code: Code, message: str) -> None:
        super().__init__(message)
        self.code = code

    def packed(self) -> bytearray:
        text = str(self)
        return _LAYOUT.packed(
            (self.code, _FROM_QEMU, text, _LEVEL_ERROR, None, text, None, None, -1, -1, None)
        )


def unsupported(name: str) -> LibvirtError:
    return LibvirtError(
        Code.NO_SUPPORT, f"this function is not supported by the connection driver: vir{name}"
    )


def no_volume(wanted: str) -> LibvirtError:
    return LibvirtError(Code.NO_VOLUME, f"Storage volume not found: no storage vol {wanted}")
