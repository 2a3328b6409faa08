"""Emulated time of a launched datacenter, which all its processes on one machine share.

A busy machine must not look like a failure of hosts. So time passes on credit: a time keeper
grants a little at a time, and only as far as the slowest process has kept up. If the keeper does
not run, the grant is used up, and time stands still in all processes at the same instant.
``docs/guides/time.md`` has the rules, and the reason why several machines follow the wall
clock instead.
"""
