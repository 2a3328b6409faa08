"""Network splits: who reaches whom under the faults in force.

A fault names machines, but parties call names that several machines serve: a pair, or a pool. So a
cut between two machines can also cut links that the fault does not name. These pure functions
derive those links, so that both worlds, real programs and predictions agree.

``reachability`` is the entry. It applies the rules in ``ends`` and ``pools``. ``lanes`` answers for
single links, and ``unexpected_reach`` explains which links a fault leaves, although its words
suggest more.
"""
