"""Tables of workbooks and CSV files, whose cells know their place."""
