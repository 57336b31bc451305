"""ChartReleases: Helm must not install over a release of `steer install`.

Both mark their objects alike, so Helm would adopt them, and its uninstall would delete them. It stores the record of a
release before the objects, so refusing the record stops it in time.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.rules import chart_releases
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, AdmissionPlugin, WriteAttributes
from apiserver.registry.registry import Registry

if TYPE_CHECKING:
    from steersman.core.v1 import ConfigMap, Secret


class ChartReleases(AdmissionPlugin):
    """Rejects the first record of a Helm release that has the name of one of steer's."""

    resources = ("secrets", "configmaps")
    operations = (CREATE,)

    def __init__(self, secrets: Registry) -> None:
        self._secrets = secrets

    @override
    async def admit(self, write: WriteAttributes[Secret | ConfigMap]) -> None:
        metadata = write.obj.metadata
        if (metadata.labels.get("owner"), metadata.labels.get("status")) != ("helm", "pending-install"):
            return
        name = metadata.labels.get("name", "")
        directory = self._secrets.key(metadata.namespace, "")
        prefix = directory + chart_releases.secret_prefix(name)
        if any(key.removeprefix(prefix).isdecimal() for key in self._secrets.cache.keys(directory)):
            why = (
                f"the release {name} was installed by steer; change it with steer upgrade, or hand it over with: "
                f"steer delete secrets -n {metadata.namespace} -l {chart_releases.NAME_LABEL}={name}"
            )
            raise errors.AdmissionDenied("ChartReleases", write.kind.qualified_plural, metadata.name, why)
