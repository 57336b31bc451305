"""Manifests: files, directories and URLs as typed objects."""
