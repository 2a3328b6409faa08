"""Start of the console's server by the launcher.

The console is a tool, ``cluster.tools.console``, and the live world must not import tools. This
package has the little that the launcher needs nevertheless: the command that starts the server
(``program``), its address and its token. ``absence`` explains to a user why a datacenter has no
console.
"""
