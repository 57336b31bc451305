"""The released name of `lab.virtual.fabric`."""

from lab.virtual.fabric import GATEWAY, PORTS, SCHEDULER_PORT, ensure, forget_connection, separate, write_ssh_config

__all__ = ["GATEWAY", "PORTS", "SCHEDULER_PORT", "ensure", "forget_connection", "separate", "write_ssh_config"]
