"""Simulated world: a whole datacenter in one thread and in virtual time, from one seed.

Rare orders of events are hard to produce in a live datacenter, and harder to repeat. Here the
unchanged roles run on a virtual clock and a network in memory, so that many seeds can be tried and
each repeated exactly. Start with ``runs.run``, then read ``world.world`` and ``time.loop``.
"""
