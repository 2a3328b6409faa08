"""Guests that are members of guest clusters.

This package emulates the cluster software that would run inside such guests. It works through the
shared volume and without the VRM, so that a takeover does not depend on the platform's own
failover. Start with ``member``, which carries out the steps that
``fusion.availability.guest_clusters.roles`` decides.
"""
