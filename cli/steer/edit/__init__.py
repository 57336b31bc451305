"""`steer edit`, `patch`, `set`, `label` and `annotate`: change stored objects."""
