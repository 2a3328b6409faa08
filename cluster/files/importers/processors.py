"""Classes of processors by the names that they give themselves."""

from __future__ import annotations

import re

from fusion.hosts.compute.power_classes import is_class
from fusion.hosts.cpu_models import plain

#: Generations by the version of older Xeons, as in ``E5-2630 v3``, and by the second digit of
#: scalable ones, as in ``Gold 6338``.
_VERSIONS = "", "ivybridge", "haswell", "broadwell", "skylake", "skylake"
_SCALABLE = "skylake", "cascadelake", "icelake", "sapphirerapids", "emeraldrapids"
#: Generations by the last digit of an EPYC, as in ``7543``.
_EPYC = {"71": "naples", "72": "rome", "73": "milan", "84": "genoa", "94": "genoa", "95": "turin"}

_XEON_WITH_VERSION = re.compile(r"\be([357])-? ?[0-9]{4}[a-z]*(?: ?v([1-6]))?\b")
_XEON_5000 = re.compile(r"\b[exlw](?:5([56])|7(5))[0-9]{2}\b")
_XEON_SCALABLE = re.compile(r"\b(?:bronze|silver|gold|platinum|max) [3-9]([1-5])[0-9]{2}([a-z]*)")
_XEON_6 = re.compile(r"\bxeon 6[0-9]{3}p")
_EPYC_NUMBER = re.compile(r"\bepyc ([789])[0-9a-z][0-9]([1-5])[a-z]*\b")


def class_of(name: str) -> str:
    """Return the generation of a processor, such as ``Intel(R) Xeon(R) Gold 6142 CPU @ 2.60GHz``.

    It can be the name of a generation itself. It is empty if its power is not known.
    """
    if is_class(name):
        return plain(name)
    text = " ".join(re.sub(r"\((?:r|tm)\)|\bcpu\b|®|™", " ", name.casefold()).split())
    if found := _XEON_WITH_VERSION.search(text):
        older = "westmere" if found[1] == "7" else "sandybridge"
        return _VERSIONS[int(found[2] or 1) - 1] or older
    if found := _XEON_5000.search(text):
        return "westmere" if found[1] == "6" else "nehalem"
    if found := _XEON_SCALABLE.search(text):
        cooper_lake = found[1] == "3" and found[2].startswith("h")
        return "cascadelake" if cooper_lake else _SCALABLE[int(found[1]) - 1]
    if _XEON_6.search(text):
        return "graniterapids"
    if found := _EPYC_NUMBER.search(text):
        return _EPYC.get(found[1] + found[2], "")
    return ""
