"""The first process of a machine, which makes its namespaces and acts within them.

Each boot waits for it, so it imports almost nothing. Start with ``__main__``, its loop. ``mounts``
makes the files of a VM, ``pauses`` stops its processes, and ``syncs`` delays their writes.
"""

#: Size of the longest packet between it and the supervisor.
MOST_BYTES = 200_000

#: Path of ``DATA`` in every VM. Programs store paths, which must stay valid in clones and resumes.
DATA = "/vm-data"
