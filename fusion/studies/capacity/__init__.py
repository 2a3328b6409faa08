"""Capacity planning: whether VMs fit on a set of hosts, and the fewest hosts that do.

Sums of processors and memory are not enough to size a cluster: each VM needs one host, rules
restrict the choice, and hosts fail. This package treats the question as a packing problem. Start
with ``fit``, on which all answers rest; ``fewest`` searches for the smallest set of hosts, and
``survival`` checks the loss of each.
"""
