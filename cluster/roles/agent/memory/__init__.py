"""Memory of overcommitted hosts: frames, the cost for guests, and reads from swap files.

The model decides which pages keep their frames (``fusion.fleet.frames``), but it cannot send
messages or detect a lost array. ``reclaim`` adds that: it reports hosts that reclaim memory, and
freezes guests whose swapped pages cannot be read. ``messages`` describes the memory of a host for
operators.
"""
