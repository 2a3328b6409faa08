"""Processes beside a live datacenter: the REST server, and the forwarder of alarms.

HTTP clients and slow receivers of alarms must not delay the VRM, so each of these programs has its
own process. Certificates, logins and the audit log are here too; the routes are in
``cluster.frontends.rest``. Start with ``server``, or with ``alarm_forwarder``.
"""
