"""Orders that are written as their commands, for experiment files and branches.

They take the same way as commands, so a new order needs one line here and nothing in those tools.
``table`` has the operation of each command, and ``command`` takes its options from the signature of
that operation. ``reading`` checks a written order, and ``sending`` gives it.
"""
