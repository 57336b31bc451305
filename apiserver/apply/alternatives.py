"""Fields that exclude each other. A manifest that chooses one displaces the others, whoever set or defaulted them."""

from __future__ import annotations

from collections.abc import Collection

from apiserver.apply.schema import Document, Schema

_CORE, _APPS = "steersman.core.v1", "steersman.apps.v1"
_HANDLERS = ("exec", "httpGet", "tcpSocket", "grpc", "sleep")

# Messages in which at most one of these fields may be set.
ONE_OF: dict[str, tuple[str, ...]] = {
    f"{_CORE}.EnvVar": ("value", "valueFrom"),
    f"{_CORE}.EnvVarSource": ("fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef"),
    f"{_CORE}.Probe": _HANDLERS,
    f"{_CORE}.LifecycleHandler": _HANDLERS,
    f"{_CORE}.VolumeMount": ("subPath", "subPathExpr"),
    f"{_CORE}.PodResourceClaim": ("resourceClaimName", "resourceClaimTemplateName"),
    "steersman.policy.v1.PodDisruptionBudgetSpec": ("minAvailable", "maxUnavailable"),
    "steersman.networking.v1.IngressBackend": ("service", "resource"),
    "steersman.admissionregistration.v1.WebhookClientConfig": ("url", "service"),
    "steersman.admissionregistration.v1.ParamRef": ("name", "selector"),
}
# Messages with a field that only one value of another field allows: (that other field, the value, the field).
DISCRIMINATED: dict[str, tuple[str, str, str]] = {
    f"{_APPS}.DeploymentStrategy": ("type", "RollingUpdate", "rollingUpdate"),
    f"{_APPS}.StatefulSetUpdateStrategy": ("type", "RollingUpdate", "rollingUpdate"),
    f"{_APPS}.DaemonSetUpdateStrategy": ("type", "RollingUpdate", "rollingUpdate"),
    f"{_CORE}.SeccompProfile": ("type", "Localhost", "localhostProfile"),
    f"{_CORE}.AppArmorProfile": ("type", "Localhost", "localhostProfile"),
    "steersman.apiextensions.v1.CustomResourceConversion": ("strategy", "Webhook", "webhook"),
}
# Two names of one value, each the default of the other.
ALIASES: dict[str, tuple[str, ...]] = {f"{_CORE}.PodSpec": ("serviceAccountName", "serviceAccount")}
# All fields of a volume but its name are sources.
VOLUME = f"{_CORE}.Volume"


def displaced(stored: Document, applied: Document, schema: Schema) -> list[str]:
    """Return the stored fields of a struct that cannot stay beside the applied ones."""
    message = _name(schema)
    excluded: Collection[str] = ()
    if message in DISCRIMINATED:
        discriminator, allowing, name = DISCRIMINATED[message]
        excluded = (name,) if applied.get(discriminator) not in (None, "", allowing) else ()
    elif message in ALIASES:
        excluded = ALIASES[message] if any(name in applied for name in ALIASES[message]) else ()
    else:
        group = (stored.keys() | applied.keys()) - {"name"} if message == VOLUME else ONE_OF.get(message, ())
        # An empty `value` is a choice, too.
        excluded = group if any(applied.get(name) is not None for name in group) else ()
    return [name for name in excluded if name in stored and name not in applied]


def aliases(name: str, schema: Schema) -> tuple[str, ...]:
    """Return all names of a struct's field."""
    names = ALIASES.get(_name(schema), ())
    return names if name in names else (name,)


def _name(schema: Schema) -> str:
    return schema.message.full_name if schema.message is not None else ""
