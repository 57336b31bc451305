"""`steer lint`: validation of manifests without a server."""
