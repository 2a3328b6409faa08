"""Request bodies and errors of HTTP servers.

The REST interface and the console both read JSON from clients that they cannot trust. This package
gives them one limit for the size of a body, one parser, and one kind of error with an HTTP status.
"""
