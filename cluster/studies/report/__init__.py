"""Reports of studies: a page with charts, and tables as CSV.

Results of a study are passed on to people who did not run it, and to spreadsheets. These modules
present finished results for both, with the common parts of ``cluster.files.reports``, and run no
study themselves. Start with ``writing`` for a comparison, or with ``answers`` for the questions of
planners.
"""
