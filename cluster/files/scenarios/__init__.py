"""Packaged datacenter files, which commands accept by name.

These YAML files let a user launch or simulate a datacenter without writing one, and give tests and
documentation common examples. The folder is a package so that they are installed with the code.
``cluster.files.datacenter.loader`` finds them by their names without the ending; ``demo.yaml`` is a
good first one to read.
"""
