"""Reader of text tables, as programs and spreadsheets save them, and their ``writer``.

Traces, inventories, loads, tariffs and the tables of recorded runs all come as CSV files from other
programs. They are all read here, so that one set of rules for encodings, gzip and separators
applies to each of them. Files are read in blocks, so their size does not matter.
"""

from cluster.files.tables.notation import NAME_THE_ORDER, UNNAMED, Notation
from cluster.files.tables.numbers import (
    GROUPED,
    MISSING,
    cell_number,
    number,
    number_at,
    plain_numbers,
    without_thousands,
)
from cluster.files.tables.records import (
    HEADER_LINES,
    Header,
    all_rows,
    cells_of,
    find_header,
    normalised,
    place_of,
    rows,
)
from cluster.files.tables.separators import possible_separators
from cluster.files.tables.text_file import beginning_of, first_lines, is_empty, open_lines
from cluster.files.tables.thousands import EITHER, Thousands

__all__ = [
    "EITHER",
    "GROUPED",
    "HEADER_LINES",
    "MISSING",
    "NAME_THE_ORDER",
    "UNNAMED",
    "Header",
    "Notation",
    "Thousands",
    "all_rows",
    "beginning_of",
    "cell_number",
    "cells_of",
    "find_header",
    "first_lines",
    "is_empty",
    "normalised",
    "number",
    "number_at",
    "open_lines",
    "place_of",
    "plain_numbers",
    "possible_separators",
    "rows",
    "without_thousands",
]
