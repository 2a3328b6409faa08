"""Packaged experiments, each with a question.

These YAML files cover common failures, so that users can run an experiment by name, or copy one as
the start of their own. The folder has no code, and is a package so that the files are installed.
``one-host-of-eight-dies.yaml`` is a good first one; ``cluster.tools.chaos.file.loader`` reads them.
"""
