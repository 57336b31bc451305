"""Forwards HTTP requests to pods, Services and the servers of aggregated APIs."""
