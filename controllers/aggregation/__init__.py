"""Aggregated APIs: their availability, and their objects in namespaces that are deleted."""
