"""The manual: rules for all pages, the search, released names, and the site."""
