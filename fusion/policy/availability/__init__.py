"""Decisions of high availability: dead and isolated hosts, restarts, and the capacity for them.

A silent host may be dead or only cut off, and a wrong guess either leaves VMs down or restarts them
needlessly. The rules for that decision, and for the restarts that follow, are pure functions here.
Read ``detector`` for the side of the VRM, ``isolation`` for that of a host, and then ``restarts``.
"""
