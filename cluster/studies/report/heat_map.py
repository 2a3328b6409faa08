"""Heat maps of the use of all hosts over time."""

from __future__ import annotations

import base64
import struct
import zlib

import numpy as np
from numpy.typing import NDArray

from cluster.files.reports.charts.elements import Markup, element
from fusion.chaos.experiment.formatting import format_count
from fusion.studies.time_series import OFF, TimeSeries

#: Blue is load, as in the console. Its opacity rises from 0 to 100 %, which suits both themes. The
#: key in the style sheet has the same values.
_BLUE, _IDLE_OPACITY = bytes.fromhex("3b8fd4"), 0x33

_LEAST_HEIGHT, _MOST_HEIGHT, _ROW_HEIGHT = 24, 240, 12
_MOST_OF_MANY = 96  # where several pictures are compared


def heat_map(course: TimeSeries, name: str, *, alone: bool) -> Markup:
    """Return a picture with a row for each host or few neighbouring ones; idle hosts are pale, and
    those that are off have no colour.
    """
    rows = len(course.picture)
    height = min(max(rows * _ROW_HEIGHT, _LEAST_HEIGHT), _MOST_HEIGHT if alone else _MOST_OF_MANY)
    data = base64.b64encode(png(course.picture)).decode("ascii")
    return element(
        "img",
        src=f"data:image/png;base64,{data}",
        alt=f"CPU utilisation of each host under {name}",
        style=f"--height: {height}px",
        class_="hosts",
    )


def key(course: TimeSeries) -> Markup:
    """Return the key to the colours, and the number of hosts in a row."""
    each = format_count(course.hosts_per_row, "host")
    return element(
        "span",
        f"{each} per row; 0 %",
        element("i", class_="ramp"),
        "100 % busy; blank: powered off",
        class_="keyed",
    )


def png(percents: NDArray[np.uint8]) -> bytes:
    """Return a PNG picture of ``percents`` ``[R, T]``, transparent where they are ``OFF``."""
    height, width = percents.shape
    opacities = np.rint(np.linspace(_IDLE_OPACITY, 0xFF, 101)).astype(np.uint8)
    pixels = np.where(percents == OFF, 101, percents).astype(np.uint8)
    lines = np.concatenate([np.zeros((height, 1), np.uint8), pixels], axis=1)
    return b"".join(
        (
            b"\x89PNG\r\n\x1a\n",
            _chunk(b"IHDR", struct.pack(">IIBBBBB", width, height, 8, 3, 0, 0, 0)),
            _chunk(b"PLTE", _BLUE * 102),
            _chunk(b"tRNS", opacities.tobytes() + b"\0"),
            _chunk(b"IDAT", zlib.compress(lines.tobytes(), 9)),
            _chunk(b"IEND", b""),
        )
    )


def _chunk(kind: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
