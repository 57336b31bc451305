"""Identity of the driver, and its registration with the node agent."""

from __future__ import annotations

import csi
from google.protobuf.wrappers_pb2 import BoolValue
from steersman._base.log import get_logger

log = get_logger(__name__)

NAME = "local.steersman"
VERSION = "1.0.0"


class Identity:
    """The services csi.v1.Identity and pluginregistration.Registration."""

    async def get_info(self, _request: csi.InfoRequest) -> csi.PluginInfo:
        """Describe the plugin to the node agent."""
        return csi.PluginInfo(type="CSIPlugin", name=NAME, supported_versions=["1.12.0"])

    async def notify_registration_status(self, request: csi.RegistrationStatus) -> csi.RegistrationStatusResponse:
        """Log the result of the registration."""
        if request.plugin_registered:
            log.info("registered with the node agent")
        else:
            log.error("the node agent rejected the registration", error=request.error)
        return csi.RegistrationStatusResponse()

    async def get_plugin_info(self, _request: csi.GetPluginInfoRequest) -> csi.GetPluginInfoResponse:
        """Return name and version."""
        return csi.GetPluginInfoResponse(name=NAME, vendor_version=VERSION)

    async def get_plugin_capabilities(
        self, _request: csi.GetPluginCapabilitiesRequest
    ) -> csi.GetPluginCapabilitiesResponse:
        """Return what the driver has besides its Node service."""
        service, expansion = csi.PluginCapability.Service, csi.PluginCapability.VolumeExpansion
        return csi.GetPluginCapabilitiesResponse(
            capabilities=[
                csi.PluginCapability(service=service(type=service.CONTROLLER_SERVICE)),
                csi.PluginCapability(service=service(type=service.VOLUME_ACCESSIBILITY_CONSTRAINTS)),
                csi.PluginCapability(volume_expansion=expansion(type=expansion.ONLINE)),
            ]
        )

    async def probe(self, _request: csi.ProbeRequest) -> csi.ProbeResponse:
        """Return that the driver is ready: it does not serve before."""
        return csi.ProbeResponse(ready=BoolValue(value=True))
