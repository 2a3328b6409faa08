"""Programs that work on a datacenter, or on its runs.

Tools answer questions about a datacenter: whether it survives a fault, where its weak spots are, or
what happened in an incident. They lie above both worlds, and no role depends on them; their
commands are in ``cluster.cli``. Start with ``chaos``, on which several of the others build.
"""
