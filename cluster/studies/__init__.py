"""Studies of datacenter files: from the file to the engine, and from its result to an answer.

The engine in ``fusion.studies`` is pure, and works on columns. This package adds the rest: it loads
files and policies, runs variants on all cores, and writes reports. Both the command line and
scripts use it. Start with ``comparing`` for comparisons of policies, and ``answers`` for the
questions of planners.
"""
