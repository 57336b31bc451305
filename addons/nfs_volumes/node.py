"""The service csi.v1.Node, as far as the registration needs it. The node agent mounts the volumes itself."""

from __future__ import annotations

import csi


class Node:
    """The service on one node."""

    def __init__(self, node_name: str) -> None:
        self._node = node_name

    async def node_get_info(self, _request: csi.NodeGetInfoRequest) -> csi.NodeGetInfoResponse:
        """Describe the node. It has no topology, because all nodes reach the volumes."""
        return csi.NodeGetInfoResponse(node_id=self._node)

    async def node_get_capabilities(self, _request: csi.NodeGetCapabilitiesRequest) -> csi.NodeGetCapabilitiesResponse:
        """Return that this service has no optional calls."""
        return csi.NodeGetCapabilitiesResponse()
