"""First step of loading a datacenter file: from bytes to a tree of YAML values.

Files arrive in several encodings, under misspelt names, or with broken syntax, and the errors of a
YAML library are hard to act on. These modules replace them with plain sentences. The meaning of
keys is left to ``cluster.files.datacenter.schema``. Start with ``document``.
"""
