"""Choice of hosts for VMs, and the rules that restrict it.

Policies in ``fusion.policy`` are pure functions of a snapshot. ``placer`` builds that snapshot from
the inventory and calls the policy of the cluster, for the capabilities that need a host; start
there. ``rule_store`` keeps the affinity and anti-affinity rules that every placement has to follow.
"""
