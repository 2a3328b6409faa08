"""Users and roles of the REST interface."""
