"""Decisions of a standby: what it acknowledges, and when it requests the VM."""

from __future__ import annotations


class StandbyStateMachine:
    """State of a pair at its standby, which decides when that may take over.

    A standby must continue from a whole checkpoint, and must not acknowledge one that it will not
    use. The host calls ``receive`` for each checkpoint. When the primary is silent, or has
    ``requested`` a takeover, the host calls ``may_ask``, and sets ``asked`` before it sends its
    request to the home array.
    """

    def __init__(self) -> None:
        self.complete = 0  # number of the last checkpoint that it has completely
        self.asked = False  # it has requested the VM from its home array
        self.requested = False  # the primary requested it to take over

    def receive(self, number: int, *, whole: bool) -> bool:
        """Return whether checkpoint ``number`` replaces the last one, and is acknowledged.

        Only a ``whole`` one does, and none after the request to the array: the guest resumes from
        the last one that was acknowledged before.
        """
        if self.asked or not whole or number != self.complete + 1:
            return False
        self.complete = number
        return True

    def may_ask(self, *, silent: bool, reaches_arrays: bool) -> bool:
        """Return whether it may request the VM from its home array.

        Without any one of the arrays it could not run the VM, and the primary may be able to.
        """
        wanted = silent or self.requested
        return self.complete > 0 and not self.asked and wanted and reaches_arrays
