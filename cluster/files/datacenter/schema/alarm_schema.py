"""Schema of the receivers of alarms."""

from __future__ import annotations

from collections.abc import Callable
from typing import Annotated, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import After, Before
from cluster.files.datacenter.schema.values import listed, lower
from fusion.settings.alarm_receivers import syslog_address, web_address


def _accepted_by(parse: Callable[[str], object]) -> After:
    """Return a check that ``parse`` accepts a text, which is kept as it is."""

    def check(text: str) -> str:
        parse(text)
        return text

    return After(check)


Level = Annotated[Literal["critical", "major", "minor", "warning"], Before(lower)]


class AlarmReceivers(Entry):
    webhooks: Annotated[list[Annotated[str, _accepted_by(web_address)]], Before(listed)] = []
    """URLs to post alarms to."""
    syslog: Annotated[list[Annotated[str, _accepted_by(syslog_address)]], Before(listed)] = []
    """Syslog server addresses, such as `udp://localhost:514`."""
    levels: Annotated[list[Level], Before(listed)] = []
    """Alarm levels to forward. Default: all."""
