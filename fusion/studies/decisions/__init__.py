"""Decisions of studies: consolidation policies, the rules of published studies, and the VRM's.

The engine of a study only advances time and measures. The choice of migrations and of hosts to
switch off is made here, so that policies can be compared on the same load. Start with ``runs``,
which runs a study by the name of a policy; ``vrm`` makes the decisions that the VRM would make.
"""
