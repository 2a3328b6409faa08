"""An agent that ignores its leases, for live tests.

Python imports this module at its start if its folder is on the path. VMs are not frozen when a
lease ends, every response and write is sent, and newer epochs in responses to renewals are ignored.
"""

import sys

if any("default_worker" in word or "fork_server" in word for word in sys.orig_argv):
    from cluster.roles.agent.vms import leases
    from cluster.roles.agent.vms.vm_copy import VmCopy

    setattr(VmCopy, "leased", lambda copy, now_s: True)  # noqa: B010
    setattr(leases.LeaseRenewals, "freeze_expired", lambda leases, now_s: None)  # noqa: B010
    setattr(leases, "apply_renewal", lambda *arguments, **named: [])  # noqa: B010
