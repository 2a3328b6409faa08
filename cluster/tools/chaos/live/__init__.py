"""Experiments in the live world.

``experiment`` runs one in a launched datacenter, with the faults of ``cluster.live.chaos``. The
other modules check what only real processes can get wrong, such as delays on a busy machine.
"""
