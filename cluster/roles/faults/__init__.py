"""Faults that operators start by hand, with the same checks in both worlds.

``service`` chooses targets, keeps durations, and leaves the effects to its world. In a simulated
datacenter it is a party of the network (``server``). For a live one it runs in the operator's
process, because it sends signals to the processes of that machine.
"""
