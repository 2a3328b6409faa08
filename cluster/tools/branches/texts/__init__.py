"""Texts of changes, as people type them.

A branch is described in a few words on the command line, such as a migration, a fault or a new
setting. These modules parse such texts and check their names against the datacenter, so that the
simulation gets only structured changes. Start with ``changes``, which passes each part to its
parser.
"""
