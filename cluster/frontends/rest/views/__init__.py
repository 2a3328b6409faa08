"""Messages of the VRM in the JSON of FusionCompute, one file for each resource.

Several routes return the same object, and clients depend on the exact names and values of its
fields. So each conversion is written once, apart from the handling of requests; this package
imports no route. ``hosts`` is a typical example, and ``vms`` converts VMs and templates.
"""
