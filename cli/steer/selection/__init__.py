"""The objects that a command works on: by kind and name, by selector, or from manifests."""
