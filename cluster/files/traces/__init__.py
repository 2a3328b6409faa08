"""Published sets of VM traces: their sizes, lifetimes and loads in one form.

Results are more credible on measured loads than on synthetic ones, but each published set has its
own format. A reader for each format converts it to a ``trace_set``, so that no other code depends
on the source. Start with ``formats``, which recognises a format and calls its reader.
"""
