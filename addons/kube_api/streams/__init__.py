"""Logs, exec, attach, port-forward and proxy, over HTTP, WebSocket and SPDY."""
