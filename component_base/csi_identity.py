"""Identity of a built-in CSI driver, and its registration with the node agent."""

from __future__ import annotations

from collections.abc import Sequence

import csi
from google.protobuf.wrappers_pb2 import BoolValue
from steersman._base.log import get_logger

log = get_logger(__name__)

VERSION = "1.0.0"


class Identity:
    """The services csi.v1.Identity and pluginregistration.Registration."""

    def __init__(self, name: str, capabilities: Sequence[csi.PluginCapability]) -> None:
        self._name = name
        self._capabilities = capabilities

    async def get_info(self, _request: csi.InfoRequest) -> csi.PluginInfo:
        """Describe the plugin to the node agent."""
        return csi.PluginInfo(type="CSIPlugin", name=self._name, supported_versions=["1.12.0"])

    async def notify_registration_status(self, request: csi.RegistrationStatus) -> csi.RegistrationStatusResponse:
        """Log the result of the registration."""
        if request.plugin_registered:
            log.info("registered with the node agent", driver=self._name)
        else:
            log.error("the node agent rejected the registration", driver=self._name, error=request.error)
        return csi.RegistrationStatusResponse()

    async def get_plugin_info(self, _request: csi.GetPluginInfoRequest) -> csi.GetPluginInfoResponse:
        """Return name and version."""
        return csi.GetPluginInfoResponse(name=self._name, vendor_version=VERSION)

    async def get_plugin_capabilities(
        self, _request: csi.GetPluginCapabilitiesRequest
    ) -> csi.GetPluginCapabilitiesResponse:
        """Return what the driver has besides its Node service."""
        return csi.GetPluginCapabilitiesResponse(capabilities=self._capabilities)

    async def probe(self, _request: csi.ProbeRequest) -> csi.ProbeResponse:
        """Return that the driver is ready: it does not serve before."""
        return csi.ProbeResponse(ready=BoolValue(value=True))
