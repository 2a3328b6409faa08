"""Files of versions up to 0.6, which kept no checksums.

How a file begins suggests that one of them wrote it, but never proves that it is unchanged.
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from itertools import count
from pathlib import Path

_BEGINNINGS = (
    rb"<!doctype html>\s<html lang=\"en\"( data-source=|><head>.{0,90}default-src 'none'; img-src)",
    rb'\{\s*("format": ?("fusion-chaos-|1, "digest"|1,"summary")|"resolved":|"uid": "fusion-)',
    rb"(<\?xml[^>]*>\s*)?<testsuites.*<testcase [^>]*name=\"verdict\"",
    rb"experiment: weak-spot-|# The datacenter after the move|groups:\s+- name: fusion-",
    rb"variant,time_s,|vm,from,wave,|lose,what,|vm,vcpus,enough,",
    rb"cluster,(like,vcpus|hosts,used,enough|any_host_may_fail,months),",
    rb"\n\r\r\n.{24}fusion",  # pcapng
    rb".* __complete (bash|zsh|fish) ",
)

_WEBHOOKS = rb'(?<="webhooks": \[)("([^"\\]|\\.)*"(, )?)+'


def is_old_output(file: Path) -> bool:
    with file.open("rb") as stream:
        start = stream.read(1 << 16)
    return any(re.match(beginning, start, re.DOTALL) for beginning in _BEGINNINGS)


def keep_copy(file: Path) -> Path:
    """Copy ``file`` to a new name that no CI server, Prometheus or Grafana reads; return that.

    The copy is private, because those versions wrote secrets to reports.
    """
    content = file.read_bytes()
    if is_old_output(file):  # CI uploads the copy too, and the datacenter file has the webhooks
        content = re.sub(_WEBHOOKS, b"", content)
    names = (f"{file.name}.bak{number or ''}" for number in count())
    while True:
        copy = file.with_name(next(names))
        with suppress(FileExistsError), open(copy, "xb", opener=_privately) as stream:
            stream.write(content)
            return copy


def _privately(path: str, flags: int) -> int:
    return os.open(path, flags, 0o600)
