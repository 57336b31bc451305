"""Compaction, space quota, backup and restore."""
