"""Streams: commands in containers, port forwarding, copies, and bindings of many pods."""

from steersman import deprecated

deprecated.install(__name__)
