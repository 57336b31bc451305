"""Objects and errors in the forms of the REST API."""
