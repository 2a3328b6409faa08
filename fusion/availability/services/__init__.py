"""Services: groups of VMs that answer users together, and their outages.

The outage of one VM matters little if others answer in its place. A service states which VMs its
users need, so that downtime can be measured as they experience it.

``spec`` defines a service. ``meter`` measures it: ``silences`` and ``traffic`` find the times in
which its VMs gave no answer, and ``tracker`` derives its ``states`` from them. Nothing else decides
on a state, a leader or lost time. Readers keep the states in a ``history``, and sum its
``outages``.
"""
