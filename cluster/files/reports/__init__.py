"""Parts of all HTML reports: page, tables and charts."""
