"""Reports of guests that hang or have crashed, as their hosts detect them."""

from __future__ import annotations

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.notices import DatedNotices
from cluster.roles.agent.vms.vm_copies import VmCopies
from fusion.fleet.view import FleetView
from fusion.settings.guest_faults import STAYS_DOWN, GuestFaultResponse

#: Kind of the events.
KIND = "vm.guest-fault"

_RESPONSES = {
    GuestFaultResponse.RESTART: "its host is rebooting it",
    GuestFaultResponse.STOP: "the VM will be stopped",
    GuestFaultResponse.LEAVE: STAYS_DOWN,
    GuestFaultResponse.FAILOVER: "the VRM will restart it",
}

#: Responses after which the guest works again.
_RECOVERING = (GuestFaultResponse.RESTART, GuestFaultResponse.FAILOVER)


class GuestWatch:
    """Queues a notice for each fault of a guest that a host of the process detects.

    It is an error only if the guest is not to boot again.
    """

    def __init__(self, host_group: HostGroup, copies: VmCopies, notices: DatedNotices) -> None:
        self._faults = host_group.guest_faults
        self._copies = copies
        self._notices = notices
        host_group.viewed.follow(self._follow)

    def report_recovery(self, host: str, vm: int) -> None:
        """Report that a guest whose hang was detected has continued, which clears its alarm."""
        copy = self._copies.get(host, vm)
        if copy is not None:
            self._notices.add_about_vm(KIND, copy, "has a working guest again", severe=False)

    def _follow(self, _: FleetView) -> None:
        for detected in self._faults.take_detections():
            copy = self._copies.get(detected.host, detected.vm)
            if copy is not None:
                self._notices.add_about_vm(
                    KIND,
                    copy,
                    f"has a guest that {detected.fault.clause}; {_RESPONSES[detected.response]}",
                    severe=detected.response not in _RECOVERING,
                )
