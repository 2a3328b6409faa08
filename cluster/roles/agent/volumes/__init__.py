"""Moves of volumes to another array while their VM runs.

The guest goes on writing while its volume is copied, and all writes pass through its host. So the
host makes the copy, in rounds (``copying``), until the home array commits the move. Start with
``moving``. Orders about volumes are checked and recorded in ``cluster.roles.vrm.volumes``.
"""
