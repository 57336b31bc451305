"""Paths, discovery and verbs of the REST API."""
