"""The parts of `steersman.client` and `steersman.resource` that programs do not import."""
