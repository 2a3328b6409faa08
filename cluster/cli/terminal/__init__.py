"""Code that commands share: connections, options, tables, progress and exit codes.

All commands should parse, print and fail in the same way, so that people and scripts can rely on
them. This package defines no command, and imports none of the packages that do. Start with
``client``, ``output`` and ``exits``. Modules whose names end in "rows" define the output of
``--json``, whose keys must stay stable.
"""
