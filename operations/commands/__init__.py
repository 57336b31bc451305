"""The commands of `steer` that operate a cluster."""
