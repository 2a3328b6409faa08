"""Commands ``fusion up`` and ``fusion down``: start and end of a live datacenter.

The launch itself runs in a separate process, ``cluster.live.launch.launcher``, which can outlive
the command. This package is the terminal's side: it starts that process, shows its progress, and
handles Ctrl-C. Start with ``up``; ``down`` also removes the processes that a killed launcher has
left.
"""
