"""OpenAPI v2 and v3, from the descriptors and the definitions: for `kubectl explain`, patches and diffs."""
