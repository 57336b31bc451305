"""Flags that several commands share, and kubectl's flag syntax."""
