"""Protected VMs, guest clusters, services, the second site, and alarms.

These features keep an application usable when a host or a site fails, or report that it is not.
Their specifications and rules are pure, so that roles, experiments and surveys apply the same ones.
The restart of ordinary VMs is decided in ``fusion.policy.availability``. Each subpackage can be
read alone; ``alarms`` is the place to start for alarms.
"""
