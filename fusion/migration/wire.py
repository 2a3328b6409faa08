"""Size of pages on the migration network, and the time to send them."""

from __future__ import annotations

import math
from dataclasses import dataclass

from fusion.settings.guest_memory import PAGE_BYTES

#: Header of every page: its address with flags in it (QEMU, migration/ram.c: ``save_page_header``).
PAGE_HEADER_BYTES = 8

#: A page of zeros: a header and one byte of zero (QEMU, migration/ram.c: ``save_zero_page``).
ZERO_PAGE_BYTES = 9

#: Registers, interrupt controllers and devices of a VM without a graphics card: hundreds of KiB in
#: QEMU; nominal.
DEVICE_STATE_BYTES = 256 << 10

#: Rate at which zero pages are read and recognised. Published migrations on KVM passed 6 to 16 GiB
#: a second at best.
ZERO_BYTES_S = 10 << 30


@dataclass(frozen=True, slots=True)
class Cost:
    """Cost of sending pages: bytes in the guest and on the network, and the time for one thread to
    compress them.
    """

    raw_bytes: int = 0
    wire_bytes: int = 0
    packing_s: float = 0.0
    zero_pages: int = 0

    @property
    def zero_bytes(self) -> int:
        return self.zero_pages * PAGE_BYTES

    @property
    def data_bytes(self) -> int:
        """Size of the pages that aren't zero, before compression."""
        return self.raw_bytes - self.zero_bytes

    @property
    def framing_bytes(self) -> int:
        """Network bytes for page headers and zero pages."""
        data_pages = self.data_bytes // PAGE_BYTES
        return data_pages * PAGE_HEADER_BYTES + self.zero_pages * ZERO_PAGE_BYTES

    @property
    def payload_bytes(self) -> int:
        """Network bytes without the framing."""
        return self.wire_bytes - self.framing_bytes

    @property
    def reading_s(self) -> float:
        """Time to recognise the zero pages."""
        return self.zero_bytes / ZERO_BYTES_S

    def times(self, factor: float) -> Cost:
        return Cost(
            round(factor * self.raw_bytes),
            round(factor * self.wire_bytes),
            factor * self.packing_s,
            round(factor * self.zero_pages),
        )

    def __add__(self, other: Cost) -> Cost:
        return Cost(
            self.raw_bytes + other.raw_bytes,
            self.wire_bytes + other.wire_bytes,
            self.packing_s + other.packing_s,
            self.zero_pages + other.zero_pages,
        )


@dataclass(frozen=True, slots=True)
class Path:
    """Connection to the destination: its payload rate, and the number of threads that compress
    pages at full speed.
    """

    rate_bytes_s: float
    threads: float = 1.0

    def seconds(self, cost: Cost, rate_bytes_s: float = math.inf) -> float:
        """Return the time to send pages, at no more than ``rate_bytes_s`` on the wire.

        Pages are read and compressed while earlier ones are sent, so the slowest stage decides.
        """
        rate_bytes_s = min(rate_bytes_s, self.rate_bytes_s)
        return max(cost.wire_bytes / rate_bytes_s, cost.packing_s / self.threads, cost.reading_s)
