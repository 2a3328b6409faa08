"""Where DRS is off, the message has the true reason, and a command that turns it on."""

from __future__ import annotations

import pytest

from fusion.policy.balancing.switched_off import drs_off_phrase
from fusion.settings.balancing import Automation, levels_of

ALWAYS, NEVER, NIGHTS = levels_of(5, []), levels_of(0, []), levels_of(5, [("8-18", 0)])


@pytest.mark.parametrize(
    ("automation", "levels", "hour", "reason", "options"),
    [
        (Automation.OFF, ALWAYS, 12, "off;", "--automation automatic"),
        (Automation.OFF, NIGHTS, 12, "off;", "--automation automatic --aggressiveness 5"),
        (Automation.MANUAL, NEVER, 12, "off because its aggressiveness is 0", "--aggressiveness 5"),
        (Automation.AUTOMATIC, NIGHTS, 17, "scheduled to be off", "--aggressiveness 5"),
    ],
)
def test_the_phrase_has_the_reason_and_the_command(automation, levels, hour, reason, options):
    phrase = drs_off_phrase("lab", automation, levels, levels[hour])
    assert phrase.startswith(reason)
    assert phrase.endswith(f"'fusion drs set lab {options}'")


@pytest.mark.parametrize("automation", [Automation.MANUAL, Automation.AUTOMATIC])
def test_there_is_no_phrase_while_drs_is_on(automation):
    assert drs_off_phrase("lab", automation, NIGHTS, NIGHTS[18]) == ""
