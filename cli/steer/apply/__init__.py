"""`steer apply`, `diff`, `replace` and `auth reconcile`: make the cluster match manifests."""
