"""Alarms of a datacenter: raised and cleared by events and by thresholds.

Events record the past, but an operator needs the list of conditions that still require action.
``alarm_log`` keeps that list and its history, and is the place to start. ``event_follower`` and
``scan`` feed it. Delivery to other systems is left to ``cluster.telemetry.notifications``.
"""
