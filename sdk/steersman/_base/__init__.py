"""The lowest layer of the SDK: stored files, logging, retries and timeouts."""
