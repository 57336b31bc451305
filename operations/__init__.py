"""Operation of a cluster that exists, however its machines were provided."""
