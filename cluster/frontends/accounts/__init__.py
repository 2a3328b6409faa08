"""Users, passwords, roles and rights.

The REST interface and the console accept the same logins and check the same rights, and the audit
of a datacenter reads them too. They are kept here, so that none of these depends on another one.
"""
