"""Health in a state history: the tables ``health``, ``outages`` and ``downtimes``.

They follow from the other tables by ``fusion.health``, so that the page only shows them. A recorded
run gets them when it is opened, and a running datacenter with each sample. Start with ``tables``.
"""
