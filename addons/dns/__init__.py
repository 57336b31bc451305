"""Cluster DNS, one server per node.

`zone.py` turns Services and EndpointSlices into records, `answers.py` answers questions from them, `forwarder.py`
asks other resolvers for everything else.
`wire.py` alone knows the format of messages, `server.py` the sockets.
"""
