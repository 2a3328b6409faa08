"""Command ``fusion import``: datacenter files from the exports of other programs.

Users who already operate a platform should not have to describe it by hand. ``command`` has the
options and the output of the import, which ends with ``findings`` and the ``next_command``. The
readers of the formats are in ``cluster.files.importers``.
The import of a single exported VM is another command, in ``cluster.cli.resources.export_import``.
"""
