"""Files that build on another file, their ``base``.

An import writes its file anew each time, so the facts that users add need a file of their own.
``chain`` reads a file and its bases. ``merging`` makes one tree of them, which is then checked and
expanded like that of a single file. ``matching`` finds the entries that a ``match`` changes, and
``changed_entry`` changes them. Start with ``merging``.
"""
