"""Accounts of outages: what a service or a VM waited for, second by second.

Every view explains an outage with these accounts and their words, so that no two views disagree.
``Facts`` has the three sources: the states of services from the gateway, the record of guests from
the hosts, and the waits that the VRM has recorded. See docs/internals/outage-accounts.md.
"""
