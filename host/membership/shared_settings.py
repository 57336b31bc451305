"""The settings of an installed cluster in a ConfigMap, which machines read when they join and when they restart."""

from __future__ import annotations

import json
from collections.abc import Mapping

from steersman import errors
from steersman.client import Api
from steersman.core.v1 import ConfigMap
from steersman.rules.nodes import heartbeats

from host.plan.cluster_settings import FLAGS, INIT, ClusterSettings
from host.settings import SettingsError

NAMESPACE, NAME, KEY = "kube-system", "cluster-settings", "settings.json"
MANAGER = "steer-init"


def parse(published: ConfigMap) -> ClusterSettings:
    """Return the settings in the ConfigMap. Raises SettingsError."""
    try:
        return ClusterSettings.from_stored(json.loads(published.data.get(KEY, "")), INIT)
    except ValueError as error:
        raise SettingsError(f"the ConfigMap {NAMESPACE}/{NAME} of the cluster is invalid: {error}") from error


async def publish(api: Api, settings: ClusterSettings) -> None:
    """Write all settings. Raises ApiError."""
    published = ConfigMap(metadata={"name": NAME, "namespace": NAMESPACE}, data={KEY: _text(settings)})
    await api.configmaps.apply(published, field_manager=MANAGER, force=True)


async def change(api: Api, values: Mapping[str, object]) -> None:
    """Change some settings, by field. Raises ApiError and SettingsError."""
    current = parse(await api.configmaps.get(NAME, namespace=NAMESPACE))
    if values.get("patient", current.patient) != current.patient:
        await _check_intervals_are_announced(api)

    def update(published: ConfigMap) -> None:
        published.data[KEY] = _text(parse(published).changed(values))

    await api.configmaps.modify(NAME, update, namespace=NAMESPACE)


async def _check_intervals_are_announced(api: Api) -> None:
    """Refuse to mix intervals of heartbeats with machines that assume one for all: a fenced pod could run twice."""
    leases = await api.leases.list(namespace="kube-node-lease")
    if older := [lease.metadata.name for lease in leases if not heartbeats.interval_of(lease)]:
        raise SettingsError(
            f"--patient cannot change while nodes run an earlier release: {', '.join(older)}; upgrade them with "
            "./install.sh && steer restart, or remove lost ones with steer delete node"
        )


async def with_changes(api: Api, own: ClusterSettings) -> ClusterSettings:
    """Return a machine's settings with the cluster's values of the changeable ones. Raises as `change`."""
    try:
        published = parse(await api.configmaps.get(NAME, namespace=NAMESPACE))
    except (errors.Forbidden, errors.NotFound):
        # In clusters of earlier releases, nodes get the permission with the first change.
        return own
    return own.changed({name: getattr(published, name) for name, flag in FLAGS.items() if flag.is_changeable})


def _text(settings: ClusterSettings) -> str:
    return json.dumps(settings.to_stored(INIT), indent=2)
