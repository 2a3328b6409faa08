"""Command ``fusion study``: comparisons of policies, and answers to planners.

One command answers many questions: which policy saves energy, how many hosts are enough, and when a
cluster is full. ``command`` declares the options, and ``arguments`` leads from them to the
question; most other modules print one kind of answer. The computation belongs to
``cluster.studies``, which scripts can call directly.
"""
