"""Progress of a launch, sent from the launcher to its parent as one JSON object a line."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from enum import StrEnum

#: Beginning of the text of ``UP`` if nothing is missing. Any other text is a warning.
UP_AFTER = "up after"


class LaunchStep(StrEnum):
    """The stages of a launch, in their order."""

    RAY = "ray"
    VRM = "vrm"
    HOSTS = "hosts"
    VMS = "vms"
    UP = "up"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class LaunchProgress:
    """Progress in ``step``: ``done`` of ``of``; ``text`` is a message for the user.

    After a failure, ``text`` is the error, and ``refused`` means that nothing was started (exit
    code 2 instead of 1).
    """

    step: LaunchStep
    done: int = 0
    of: int = 0
    text: str = ""
    refused: bool = False
    site: str = ""  # the second one, which is launched after the first

    def line(self) -> str:
        return json.dumps(asdict(self)) + "\n"

    @staticmethod
    def parse(line: str) -> LaunchProgress:
        raw = json.loads(line)
        return LaunchProgress(
            LaunchStep(raw["step"]), raw["done"], raw["of"], raw["text"], raw["refused"]
        )
