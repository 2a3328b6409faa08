"""Cells: groups of clusters that a failure in other clusters can't affect.

HA, DRS and the quorum act within one cluster. So a question about a few hosts needs a simulation of
their cell only, which costs the same in an estate of any size. ``split`` finds the cells from the
``couplings`` between clusters, and ``extraction`` turns a cell into a datacenter of its own.
``fields`` lists how each setting is treated, so that a new one can't be overlooked.
``experiments`` chooses the cells that one experiment needs. Whoever runs a cell has to check it for
the effects in ``spread``.
"""
