"""Routes of the REST interface, one file for each resource.

A handler here reads one request, calls the VRM, and returns the answer in the product's form. The
right that each route requires is declared with it, through ``cluster.frontends.rest.routing``. The
JSON of objects is built in ``cluster.frontends.rest.views``. ``hosts`` shows the pattern;
``lacking`` has the functions that the emulator does not offer.
"""
