"""Commands ``fusion sim`` and ``fusion replay``: simulated runs, repetitions and branches.

A simulated run needs no launched datacenter, so these commands work on files and on recorded runs.
They parse options, show progress and print summaries; ``cluster.simulated.runs`` does the work.
Start with ``command``, which leads to ``single_run`` for one seed and to ``many_runs`` for several.
"""
