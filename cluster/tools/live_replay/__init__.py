"""Replay of a live datacenter in the simulated world.

A live run cannot be repeated exactly, but a simulated one can. This package turns the requests and
losses that a VRM has recorded into a simulated run, so that an incident can be examined there.
Start with ``record``; ``comparison`` shows where the replay differs from the live datacenter.
"""
