"""The REST API on the loopback of a user, with the credentials of that user."""
