"""Measures ratio and speed of page compression, and writes fusion/migration/packing_figures.py.

Run from the repository's root:

    PYTHONPATH=. python scripts/measure_packing.py

Ratios depend on the generated pages and the compressors' versions, speeds on the machine as well.
"""

from __future__ import annotations

import platform
from collections.abc import Callable
from compression import zstd
from pathlib import Path
from time import thread_time

import lz4

from cluster.roles.agent.migration.codec import pack
from fusion.hosts.memory.content import pages
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content
from fusion.settings.migration import Compression

FIGURES = Path("fusion/migration/packing_figures.py")

GROUPS = 32
PAGES = 256  # of a group: 1 MiB
REPEATS = 5  # the fastest counts, since other load can only slow them down

MEASURED = tuple(content for content in CONTENTS if content is not Content.ZERO)
COMPRESSORS = (Compression.LZ4, Compression.ZSTD)


def samples(content: Content) -> list[bytes]:
    """Return pages as a migration compresses them, in messages of one group each."""
    return [pages(1, group, 1, content, PAGES) for group in range(GROUPS)]


def packed_share(content: Content, compression: Compression) -> float:
    """Return the size of compressed pages, as a share of their original size."""
    packed_bytes = sum(len(pack(message, compression)) for message in samples(content))
    return packed_bytes / (GROUPS * PAGES * PAGE_BYTES)


def packing_bytes_s(content: Content, compression: Compression) -> float:
    """Return the number of bytes that one thread compresses in a second."""
    messages, best_s = samples(content), float("inf")
    for _ in range(REPEATS):
        began_s = thread_time()
        for message in messages:
            pack(message, compression)
        best_s = min(best_s, thread_time() - began_s)
    return GROUPS * PAGES * PAGE_BYTES / best_s


def main() -> None:
    """Measure, and write the module of figures."""
    lines = [
        '"""Compression ratios and speeds of pages. Written by scripts/measure_packing.py."""',
        "",
        "from collections.abc import Mapping",
        "",
        "from fusion.settings.guest_memory import Content",
        "from fusion.settings.migration import Compression",
        "",
        "#: Other versions give slightly different ratios.",
        f'COMPRESSORS = "lz4 {lz4.library_version_string()}, zstd {zstd.zstd_version} level 1"',
        "",
        "#: Processor whose speed was measured, with one thread.",
        f'MACHINE = "{processor()}"',
        "",
        *table("PACKED_SHARES", lambda *of: f"{packed_share(*of):.4f}"),
        "",
        *table("PACKING_BYTES_S", lambda *of: f"{packing_bytes_s(*of) / 1e6:.0f}e6"),
    ]
    FIGURES.write_text("\n".join(lines) + "\n")


def table(name: str, figure: Callable[[Content, Compression], str]) -> list[str]:
    """Return the lines of a table ``name`` with ``figure`` for every compressor and content."""
    lines = [f"{name}: Mapping[Compression, Mapping[Content, float]] = {{"]
    for compression in COMPRESSORS:
        lines.append(f"    Compression.{compression.name}: {{")
        lines += [
            f"        Content.{content.name}: {figure(content, compression)},"
            for content in MEASURED
        ]
        lines.append("    },")
    return [*lines, "}"]


def processor() -> str:
    """Return the name of this machine's processor."""
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return platform.processor() or platform.machine()


if __name__ == "__main__":
    main()
