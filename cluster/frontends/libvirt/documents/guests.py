"""Properties that all guests of the emulator's hosts have in common."""

from __future__ import annotations

EMULATOR = "/usr/bin/qemu-system-x86_64"
ARCHITECTURE, MACHINE_TYPE = "x86_64", "pc-i440fx-8.2"
