"""Tables of workbooks and CSV files, whose cells know their place.

Exports reach the importers as workbooks or as CSV files, often after somebody has edited them in a
spreadsheet. Both become the same kind of sheet here, so that an importer finds columns by name and
can name the cell of a mistake. Start with ``table``.
"""
