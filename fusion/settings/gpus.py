"""GPUs of a host."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class HostGpus:
    """GPUs of one ``model``: some are passed through to one VM each, all other VMs share the rest.

    Guests of shared GPUs send their graphics commands to the host.
    """

    model: str
    passthrough: int = 0
    shared: int = 0

    def __str__(self) -> str:
        uses = ((self.passthrough, "for one VM each"), (self.shared, "shared"))
        return ", ".join(f"{count} {self.model} {use}" for count, use in uses if count)


def gpu_text(model: str, *, shared: bool) -> str:
    """Return a phrase such as ``a shared GPU a40``; without a ``model``, ``no GPU``."""
    return f"{'a shared' if shared else 'a dedicated'} {model} GPU" if model else "no GPU"
