"""Memory profiles of typical guests, with their sources.

Values without a source are nominal, and marked so. Mixes are chosen to match published compression
results: zlib leaves 30 % of an idle Linux and 40 % of a guest that writes random numbers (QEMU,
docs/multi-thread-compression.txt), a zero-aware compressor 31 % of guests under load (Jin et al.,
"Live virtual machine migration with adaptive memory compression", CLUSTER 2009).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from fusion.base.names import suggestion
from fusion.errors import InvalidInput
from fusion.settings.guest_memory import PAGE_BYTES, FileProfile, GuestMemory, Mix, WriteSet

_MB = 10**6


@dataclass(frozen=True, slots=True)
class Profile:
    """Kind of guest with any size of memory. Used memory and write sets grow with the size, write
    rates do not.
    """

    name: str
    source: str
    zero_share: float
    mix: Mix
    write_sets: tuple[tuple[float, float], ...]  # share of the memory, bytes per second
    idle_share: float
    idle_need: float  # share of the memory; nominal for all profiles, as is ``busy_need``
    busy_need: float
    intensity: float = 0.14  # that of a kernel build; other values are nominal

    def of(self, memory_bytes: int) -> GuestMemory:
        """Return the memory of such a guest with ``memory_bytes``."""
        return GuestMemory(
            profile=self.name,
            zero_share=self.zero_share,
            mix=self.mix,
            write_sets=tuple(
                WriteSet(max(PAGE_BYTES, int(share * memory_bytes)), rate_bytes_s)
                for share, rate_bytes_s in self.write_sets
            ),
            idle_share=self.idle_share,
            idle_need=self.idle_need,
            busy_need=self.busy_need,
            intensity=self.intensity,
        )


_PROFILES = (
    Profile(
        name="idle-linux",
        source="idle RHEL 6.5 with 4 GiB, of which 355 MiB was sent, or 105 MiB with zlib (QEMU, "
        "docs/multi-thread-compression.txt); writes: nominal",
        zero_share=0.915,
        mix=Mix(repetitive=0.25, text=0.45, code=0.20, random=0.10),
        write_sets=((0.002, 1 * _MB),),
        idle_share=1.0,
        idle_need=0.04,
        busy_need=0.08,
    ),
    Profile(
        name="web-server",
        source="write sets fitted to the rounds of SPECweb99 in 800 MB (Clark et al., NSDI 2005, "
        "figure 8); zero pages and idle writes: nominal",
        zero_share=0.10,
        mix=Mix(repetitive=0.15, text=0.45, code=0.25, random=0.15),
        write_sets=((0.025, 80 * _MB), (0.175, 6 * _MB), (0.075, 1 * _MB)),
        idle_share=0.1,
        idle_need=0.3,
        busy_need=0.5,
    ),
    Profile(
        name="database",
        source="nominal: log and hot pages, and a buffer pool with writes scattered across it; "
        "mix as for loaded guests in Jin et al.",
        zero_share=0.10,
        mix=Mix(repetitive=0.15, text=0.50, code=0.25, random=0.10),
        write_sets=((0.01, 20 * _MB), (0.40, 15 * _MB)),
        idle_share=0.1,
        idle_need=0.5,
        busy_need=0.8,
        intensity=0.3,
    ),
    Profile(
        name="java-heap",
        source="nominal: a young generation that is refilled constantly, and an old generation; "
        "mix as for loaded guests in Jin et al.; intensity: fitted to SPECjbb2005 with pinned and "
        "unpinned vCPUs (message of Xen commit ebce2d836c)",
        zero_share=0.20,
        mix=Mix(repetitive=0.25, text=0.40, code=0.25, random=0.10),
        write_sets=((0.10, 80 * _MB), (0.30, 2 * _MB)),
        idle_share=0.05,
        idle_need=0.5,
        busy_need=0.7,
        intensity=0.3,
    ),
    Profile(
        name="memory-hog",
        source="a program that writes random numbers, which zlib compressed to 40 % (QEMU, "
        "docs/multi-thread-compression.txt); write set size and rate: nominal, too fast for any "
        "link",
        zero_share=0.10,
        mix=Mix(repetitive=0.30, text=0.25, code=0.20, random=0.25),
        write_sets=((0.60, 2000 * _MB),),
        idle_share=1.0,
        idle_need=0.7,
        busy_need=0.9,
        intensity=0.6,
    ),
    Profile(
        name="windows-desktop",
        source="20 to 40 % of pages on Windows 7 desktops are shared (VMware Horizon, View "
        "Architecture Planning), most of them zero; mix and writes: nominal",
        zero_share=0.30,
        mix=Mix(repetitive=0.20, text=0.35, code=0.30, random=0.15),
        write_sets=((0.01, 10 * _MB), (0.10, 2 * _MB)),
        idle_share=0.2,
        idle_need=0.2,
        busy_need=0.6,
    ),
)

#: Packaged profiles by name.
PROFILES: Mapping[str, Profile] = {profile.name: profile for profile in _PROFILES}


def profile_named(name: str, of_file: Iterable[FileProfile]) -> Profile | FileProfile:
    """Return a packaged profile, or one of the file. Raises ``InvalidInput``."""
    known: dict[str, Profile | FileProfile] = {**PROFILES, "none": FileProfile(GuestMemory(), ())}
    known.update((each.memory.profile, each) for each in of_file)
    if name not in known:
        hint = suggestion(name, known, f"available: {', '.join(known)}")
        raise InvalidInput(f"{name!r} is not a memory profile; {hint}")
    return known[name]
