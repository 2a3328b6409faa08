"""Services: groups of VMs that answer users together, and their outages.

The outage of one VM matters little if others answer in its place. A service states which VMs its
users need, so that downtime can be measured as they experience it. ``spec`` defines a service,
``present`` follows its state as time passes, and ``outages`` evaluates recorded times without
answers.
"""
