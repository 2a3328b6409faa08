"""Parser of CPU traces with one percentage per line, and generator of synthetic ones.

The format is that of the PlanetLab set (CoMon project; collected for Beloglazov and Buyya, "Optimal
Online Deterministic Algorithms and Adaptive Heuristics for Energy and Performance Efficient Dynamic
Consolidation of Virtual Machines in Cloud Data Centers", CCPE 2012). It has one file per VM and 288
lines per day, one every 300 s. The parser also accepts common variations.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from statistics import NormalDist

import numpy as np
import numpy.typing as npt

from fusion.base.repeatable import exp
from fusion.errors import InvalidInput

_PLAIN = re.compile(r"[0-9\n]*")
_WITH_POINTS = re.compile(r"[0-9.\n]*")
_NUMBER = re.compile(r"-?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]{1,3})?", re.ASCII)
_DECIMAL_COMMA = re.compile(r"-?[0-9]+,[0-9]+", re.ASCII)
_COLUMNS = re.compile(r"[^;,\t|]*?\s*([;,\t|]).*|\S+( )\s*\S.*")
#: Error values that spreadsheets save for failed formulas; otherwise they would count as comments.
_FAILED_CELL = re.compile(r"#(?:N/A\b|(?:DIV/0|NULL|NUM|REF|VALUE|SPILL|CALC)!|NAME\?)")
#: Name of a column: neither a number nor a word for a missing one.
_HEADER = re.compile(r"(?!(?:nan|null|none|n/?a|inf)\b)[^\W\d_][^;,\t|]*", re.IGNORECASE)

# Fitted to the set of 2011-03-03: mean 12.3 %, standard deviation 17.1 %, quartiles 2, 6 and 15 %.
# Three quarters of the variance lie between VMs, and little of the rest is slow.
MEDIAN_PERCENT = 6.2
LOG_SIGMA = 1.47
LEVEL_WEIGHT, DRIFT_WEIGHT, NOISE_WEIGHT = 0.75, 0.03, 0.22
DRIFT_PERSISTENCE = 0.97

BLOCK = 256


def parse_trace(text: str, source: str) -> Sequence[float]:
    """Return the percentages in ``text``, one per line, as bytes if all are whole.

    They may have a fraction or a ``%``, and the first line may be the name of the column. Comments
    after ``#`` and single blank lines are skipped. Several blank lines in a row between samples are
    refused, since samples may be missing there. Raises ``InvalidInput`` with ``source`` and the
    line.
    """
    body = text.rstrip()
    lines = body.split("\n")
    if _PLAIN.fullmatch(body) and "" not in lines:
        numbers = [int(line) if len(line) <= 3 else 999 for line in lines]
        if max(numbers) <= 100:
            return bytes(numbers)
    samples = _fractions(body, lines) or _samples(lines, source)
    if not samples:
        lacking = "has no percentages" if body else "is empty"
        raise InvalidInput(f"{source} {lacking}; it needs one CPU percentage per line")
    return bytes(map(int, samples)) if all(map(float.is_integer, samples)) else samples


def _fractions(body: str, lines: Sequence[str]) -> list[float]:
    """Return plain percentages with fractions, none if a line is anything else.

    This takes a tenth of the time of ``_samples``.
    """
    if not _WITH_POINTS.fullmatch(body):
        return []
    try:
        samples = list(map(float, lines))
    except ValueError:
        return []
    return samples if max(samples) <= 100 else []


def _samples(lines: Sequence[str], source: str) -> list[float]:
    samples: list[float] = []
    headed = blank_before = False
    for number, line in enumerate(lines, start=1):
        place = f"{source}, line {number}"
        blank = not line.strip()
        if blank and blank_before and samples:
            raise InvalidInput(
                f"{place} is blank, as is the previous line; fill in any missing samples, or "
                "delete the lines"
            )
        blank_before = blank
        if _FAILED_CELL.search(line):
            raise InvalidInput(
                f"{place}: {line.strip()[:40]!r} is a spreadsheet error; replace it with a "
                "percentage"
            )
        written = line.partition("#")[0].replace('"', "").rstrip(",;\t ").lstrip()
        if not written:
            continue
        if not samples and not headed and _HEADER.fullmatch(written):
            headed = True
            continue
        samples.append(_percent(written, place))
    return samples


def _percent(written: str, place: str) -> float:
    number = written.removesuffix("%").rstrip()
    shown = written if len(written) <= 40 else written[:37] + "..."
    if not _NUMBER.fullmatch(number):
        raise InvalidInput(f"{place}: {shown!r} {_describe_bad_line(written, number)}")
    percent = float(number)
    if percent < 0:
        raise InvalidInput(f"{place}: a load of {shown} % is negative; must be from 0 to 100")
    if percent > 100:
        raise InvalidInput(f"{place}: a load of {shown} % is over 100; must be from 0 to 100")
    return abs(percent)  # for -0


def _describe_bad_line(written: str, number: str) -> str:
    """Return the problem with a line that is not a number, and the way to correct the file."""
    if _DECIMAL_COMMA.fullmatch(number):
        point = f"use {number.replace(',', '.')} (to convert the whole file: tr , . < FILE)"
        if number != written:
            return f"has a decimal comma; {point}"
        return (
            f"contains a comma; if it is a decimal comma, {point}; if it separates columns, keep "
            "only the percentage column (cut -d , -f 2 FILE)"
        )
    columns = _COLUMNS.fullmatch(written)
    if columns is not None and (columns[1] or written[0].isdigit()):
        separator = columns[1] or columns[2]
        option = {"\t": "", " ": "-d ' ' "}.get(separator, f"-d '{separator}' ")
        return (
            "has several columns, but a trace has only one; keep the percentage column, for "
            f"example with: cut {option}-f 2 FILE"
        )
    return "is not a percentage from 0 to 100"


def format_trace(percents: bytes) -> str:
    """Return ``percents`` in the format that ``parse_trace`` reads."""
    return "".join(f"{percent}\n" for percent in percents)


def synthetic_traces(count: int, samples: int, rng: np.random.Generator) -> list[bytes]:
    """Return ``count`` traces of ``samples`` percentages that resemble the PlanetLab set.

    A load is log-normal, bent to stay under 100 %. Its Gaussian part is the sum of the VM's own
    level, a slow drift (first-order autoregressive) and noise. The levels are quantiles of the
    normal distribution in random order, so that small sets have the mean of the original too.
    """
    if count < 1 or samples < 1:
        raise InvalidInput(f"{count} traces of {samples} samples: both must be at least 1")
    quantile = NormalDist().inv_cdf
    level = np.array([quantile((index + 0.5) / count) for index in range(count)])
    rng.shuffle(level)
    traces: list[bytes] = []
    for start in range(0, count, BLOCK):  # in blocks, to save memory
        traces += _block(level[start : start + BLOCK], samples, rng)
    return traces


def _block(level: npt.NDArray[np.float64], samples: int, rng: np.random.Generator) -> list[bytes]:
    """Return one trace for each VM's own level, given as a standard normal score."""
    shape = (len(level), samples)
    score = (
        np.sqrt(LEVEL_WEIGHT) * level[:, None]
        + np.sqrt(DRIFT_WEIGHT) * _drift(*shape, rng)
        + np.sqrt(NOISE_WEIGHT) * rng.standard_normal(shape)
    )
    load = MEDIAN_PERCENT * exp(LOG_SIGMA * score)
    percents = np.rint(100 * (1 - exp(-load / 100))).astype(np.uint8)
    return [row.tobytes() for row in percents]


def _drift(count: int, samples: int, rng: np.random.Generator) -> npt.NDArray[np.float64]:
    """Return autoregressive series of unit variance, shape (count, samples)."""
    drift = rng.standard_normal((count, samples))
    fresh = np.sqrt(1 - DRIFT_PERSISTENCE**2)
    for sample in range(1, samples):
        drift[:, sample] = DRIFT_PERSISTENCE * drift[:, sample - 1] + fresh * drift[:, sample]
    return drift
