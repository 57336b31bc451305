"""`steer wait`, `rollout status`, and the waiting of `delete`."""
