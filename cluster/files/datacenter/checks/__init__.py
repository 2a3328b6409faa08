"""Checks that involve several entries of a datacenter file.

Values that are valid alone can contradict each other, such as a VM that needs a GPU which no host
has. These checks find such mistakes before a launch. ``checks`` is the entry, and each other module
covers one topic. The form of a single value is checked earlier, in
``cluster.files.datacenter.schema``.
"""
