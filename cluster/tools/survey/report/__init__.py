"""Page of a survey.

A survey has too many results for a terminal, and its readers need the weak spots first. These
modules turn a finished result into one HTML file, and simulate nothing. Start with ``page``, which
assembles the sections; ``comparison`` shows the effect of a change of the design.
"""
