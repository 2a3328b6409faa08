"""The datacenter file that results when the VMs of one file move into another.

``fusion study --into`` decides where VMs and their volumes go. What they take along is decided by
``designs.carrying``, as for a file with ``replaces``. ``move`` calls it and joins both files,
``placement`` writes the decisions of the study into the result, and ``after_file`` makes a text of
it. Start with ``move``.
"""
