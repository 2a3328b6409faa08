"""Exports of RVTools: workbooks, and folders of CSV files.

RVTools exports a vSphere inventory as many linked sheets, whose column names differ between
versions. This package keeps those details away from the rest of the import, which gets a
``cluster.files.importers.inventory``. Start with ``reader``; the names of columns in all versions
are in ``columns``.
"""
