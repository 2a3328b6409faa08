"""One folder with all that explains an incident, and without secrets."""
