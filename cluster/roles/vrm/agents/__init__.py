"""Communication of the VRM with hosts and storage arrays.

Messages can be lost, repeated or late. This package deals with that once for the capabilities above
it: ``client`` repeats a request to an agent under one id until it is answered, and ``registry``
receives registrations and heartbeats. Start with these two; ``reports`` applies the heartbeats to
the inventory.
"""
