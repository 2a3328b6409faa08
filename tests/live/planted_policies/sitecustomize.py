"""A VRM that calls policies of users in its own event loop, for live tests.

Python imports this module at its start if its folder is on the path.
"""

import sys

if any("default_worker" in word or "fork_server" in word for word in sys.orig_argv):
    from cluster.live.policies import policies
    from cluster.runtime.policies.in_process import DirectPolicies
    from cluster.runtime.policies.loading import all_sources

    def direct(datacenter: object, logs: object) -> DirectPolicies:
        return DirectPolicies.of(datacenter, all_sources(datacenter))  # type: ignore[arg-type]

    policies.LivePolicies = direct  # type: ignore[assignment,misc]
