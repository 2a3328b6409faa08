"""Of two boots whose waits end together, the one that ran to its end decides."""

import pytest

from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.timeline import timeline
from fusion.health.accounts.waits import Wait


@pytest.mark.parametrize(
    ("array_due_s", "cause"), [(62, WaitCause.ARRAY_BOOT), (63, WaitCause.HOST_BOOT)]
)
def test_a_boot_that_was_cut_short_is_not_blamed(array_due_s, cause):
    array = Wait("app", WaitCause.ARRAY_BOOT, "nas", 0, 60, due_s=array_due_s)
    host = Wait("app", WaitCause.HOST_BOOT, "h1", 0.5, 60, due_s=60)
    assert timeline([[array, host]], 0, 60, slack_s=2)[-1].wait.cause is cause
