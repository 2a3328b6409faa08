"""Keys of a datacenter file, with the type and the default of each value.

The keys are a released interface, and this package is their definition. They are declared with
types, from which ``readers`` derives the code that reads and checks a value. Start with ``schema``,
which draws on a module for each topic. Rules between several entries belong in
``cluster.files.datacenter.checks``.
"""
