"""`steer describe`, `tree`, `timeline` and `top --since`. The readers call the apiserver; the rest is pure."""
