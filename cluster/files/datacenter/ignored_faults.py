"""Messages of a launch about the key ``faults`` of its file, which only simulations inject."""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from fusion.spec import Datacenter

_IGNORED = "a launch ignores the file's 'faults' section, which is for 'fusion sim'"


def has_faults(datacenter: Datacenter) -> bool:
    """Return whether the file of ``datacenter``, or that of its second site, has any faults."""
    second = datacenter.second_site
    sites = [datacenter] if second is None else [datacenter, second.datacenter]
    return any(site.faults is not None and site.faults.kinds for site in sites)


def note_on_faults(name: str) -> str:
    """Return two lines for the operator who has launched the datacenter ``name``."""
    return f"note: {_IGNORED}\nfor random incidents, run: fusion chaos random -d {name} --every 1m"


def log_ignored_faults() -> None:
    """Tell the user of the library. A Python warning would fail tests that forbid warnings."""
    logging.getLogger("fusion").warning("%s. Inject faults with Datacenter.fault instead", _IGNORED)
