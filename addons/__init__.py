"""The services that `steer addons list` shows."""
