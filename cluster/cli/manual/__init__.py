"""Commands ``fusion docs`` and ``fusion example``: the manual on a terminal.

A user who has installed the package has no repository to browse. These commands show the pages of
the documentation, and provide example files to begin with. Start with ``command``; ``pages`` finds
the pages in the installed package or in the repository, and ``search`` ranks them for a question.
"""
