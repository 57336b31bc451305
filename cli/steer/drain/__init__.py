"""`steer cordon` and `drain`."""
