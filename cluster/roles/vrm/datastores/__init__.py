"""Datastores that are created, expanded and deleted while the datacenter runs."""
