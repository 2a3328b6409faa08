"""JSON Schema of datacenter files, with which editors complete and check them.

The schema is derived from the declarations in ``cluster.files.datacenter.schema``, so that it
cannot differ from the readers. It must accept every file that they accept; rules between keys are
left to ``fusion validate``. Start with ``json_schema``. Loading a file needs none of this.
"""
