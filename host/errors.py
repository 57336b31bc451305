"""The base of all errors that commands for labs and machines show as a message."""


class ClusterError(Exception):
    """A cluster cannot be made, changed or read. The message names the cause and the remedy."""

    heading = ""
    """Commands print it before the message."""
