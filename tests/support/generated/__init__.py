"""Generated datacenters, which check measurements and views as invariants check protocols.

A seed gives a plan: a datacenter file with a random subset of all capabilities, and a script of
faults and orders. While the plan runs, oracles compare the product's figures with the guests that
really executed, and its views with each other. See docs/internals/generated-datacenters.md.
"""
