"""Command line: the command ``fusion`` and its subcommands.

This is the top layer: it parses arguments, calls the layers below, and prints results and errors.
Commands reach a running datacenter through gRPC and never import Ray, which would cost seconds for
each call. Start with ``main``, which lists the subcommands; ``terminal`` has the code that they
share.
"""
