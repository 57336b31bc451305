"""Contents of projected volumes, from the pod and the objects that it refers to."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import NamedTuple

from steersman.certificates.v1.cluster_trust_bundle_pb2 import ClusterTrustBundle
from steersman.core.v1.config_map_pb2 import ConfigMap
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.secret_pb2 import Secret
from steersman.core.v1.volume_pb2 import (
    ClusterTrustBundleProjection,
    DownwardAPIVolumeFile,
    KeyToPath,
    PodCertificateProjection,
    ServiceAccountTokenProjection,
    Volume,
    VolumeSource,
)
from steersman.rules.selectors import selector_of

from nodeagent.pod.config import downward_api
from nodeagent.pod.config.errors import (
    MissingCertificateError,
    MissingKeyError,
    MissingObjectError,
    MissingTokenError,
    PodConfigError,
)
from nodeagent.pod.plan import ephemeral_containers

DEFAULT_MODE = 0o644
TOKEN_SECONDS = 3600
_END = "-----END CERTIFICATE-----"


@dataclass(frozen=True)
class FileContent:
    """The content and mode of a file."""

    content: bytes
    mode: int


class CertificatePlace(NamedTuple):
    """The place of a certificate in a pod: the name of the volume, and the index of the source in it."""

    volume: str
    source: int


class Credential(NamedTuple):
    """A private key, and its certificate with the intermediate CAs, both as PEM."""

    key: bytes
    chain: bytes


@dataclass(frozen=True)
class VolumeSources:
    """Objects that volumes refer to.

    Attributes:
        config_map: returns a ConfigMap in the pod's namespace by name; None if it does not exist.
        secret: returns a Secret in the same way.
        token: returns a service account token for an audience (empty: the apiserver) and a lifetime in seconds.
        certificate: returns the certificate for a place in the pod; None: there is none yet.
        trust_bundles: returns all ClusterTrustBundles.
        node: values for the downward API.
    """

    config_map: Callable[[str], ConfigMap | None]
    secret: Callable[[str], Secret | None]
    token: Callable[[str, int], bytes | None]
    certificate: Callable[[CertificatePlace], Credential | None]
    trust_bundles: Callable[[], Iterable[ClusterTrustBundle]]
    node: downward_api.NodeFacts


def source_of(volume: Volume) -> tuple[str, VolumeSource]:
    """Return the volume source with the name of its field ("" if none is set).

    A volume without a source is an emptyDir, as in Kubernetes.
    """
    for descriptor, _ in volume.volume_source.ListFields():
        return descriptor.name, volume.volume_source
    return "empty_dir", volume.volume_source


def is_projection(kind: str) -> bool:
    """Return whether the agent writes and updates the files of this kind of volume."""
    return kind in ("config_map", "secret", "downward_api", "projected")


def files_of(pod: Pod, volume: Volume, sources: VolumeSources) -> dict[str, FileContent]:
    """Return the files of a projected volume by relative path.

    Raises:
        PodConfigError: a required object is missing, or a path leads out of the volume.
    """
    kind, source = source_of(volume)
    if kind == "config_map":
        spec = source.config_map
        mode = spec.default_mode if spec.HasField("default_mode") else DEFAULT_MODE
        files = _config_map(pod, spec.local_object_reference.name, spec.items, spec.optional, mode, sources)
    elif kind == "secret":
        secret = source.secret
        mode = secret.default_mode if secret.HasField("default_mode") else DEFAULT_MODE
        files = _secret(pod, secret.secret_name, secret.items, secret.optional, mode, sources)
    elif kind == "downward_api":
        downward = source.downward_api
        mode = downward.default_mode if downward.HasField("default_mode") else DEFAULT_MODE
        files = _downward(pod, downward.items, mode, sources)
    elif kind == "projected":
        projected = source.projected
        mode = projected.default_mode if projected.HasField("default_mode") else DEFAULT_MODE
        files = {}
        for index, part in enumerate(projected.sources):
            if part.HasField("config_map"):
                each = part.config_map
                name = each.local_object_reference.name
                files |= _config_map(pod, name, each.items, each.optional, mode, sources)
            elif part.HasField("secret"):
                one = part.secret
                files |= _secret(pod, one.local_object_reference.name, one.items, one.optional, mode, sources)
            elif part.HasField("downward_api"):
                files |= _downward(pod, part.downward_api.items, mode, sources)
            elif part.HasField("service_account_token"):
                projection = part.service_account_token
                wanted = _token_wanted(projection)
                token = sources.token(wanted.audience, wanted.seconds)
                if token is None:
                    raise MissingTokenError(pod.spec.service_account_name)
                files[projection.path] = FileContent(token, mode)
            elif part.HasField("pod_certificate"):
                credential = sources.certificate(CertificatePlace(volume.name, index))
                if credential is None:
                    raise MissingCertificateError(part.pod_certificate.signer_name)
                files |= _certificate(part.pod_certificate, credential, mode)
            elif part.HasField("cluster_trust_bundle"):
                anchors = _trust_anchors(part.cluster_trust_bundle, sources.trust_bundles())
                files[part.cluster_trust_bundle.path] = FileContent(anchors, mode)
            else:
                raise PodConfigError(f"volume {volume.name!r} projects a source that this node does not support")
    else:
        raise PodConfigError(f"volume {volume.name!r} ({kind}) is not a projection")
    return {_checked(volume.name, path): payload for path, payload in files.items()}


def _checked(volume: str, path: str) -> str:
    parts = PurePosixPath(path).parts
    if not parts or path.startswith("/") or ".." in parts or parts[0].startswith(".."):
        raise PodConfigError(f"volume {volume!r}: path {path!r} must stay inside of the volume and not begin with '..'")
    return str(PurePosixPath(path))


def _config_map(
    pod: Pod, name: str, items: Iterable[KeyToPath], optional: bool, mode: int, sources: VolumeSources
) -> dict[str, FileContent]:
    found = sources.config_map(name)
    if found is None:
        if optional:
            return {}
        raise MissingObjectError("configmap", pod.metadata.namespace, name)
    data = {key: value.encode() for key, value in found.data.items()} | dict(found.binary_data)
    return _selected("configmap", pod, name, data, list(items), optional, mode)


def _secret(
    pod: Pod, name: str, items: Iterable[KeyToPath], optional: bool, mode: int, sources: VolumeSources
) -> dict[str, FileContent]:
    found = sources.secret(name)
    if found is None:
        if optional:
            return {}
        raise MissingObjectError("secret", pod.metadata.namespace, name)
    return _selected("secret", pod, name, dict(found.data), list(items), optional, mode)


def _selected(
    kind: str, pod: Pod, name: str, data: Mapping[str, bytes], items: list[KeyToPath], optional: bool, mode: int
) -> dict[str, FileContent]:
    if not items:
        return {key: FileContent(value, mode) for key, value in data.items()}
    files: dict[str, FileContent] = {}
    for item in items:
        if item.key not in data:
            if optional:
                continue
            raise MissingKeyError(kind, pod.metadata.namespace, name, item.key)
        files[item.path] = FileContent(data[item.key], item.mode if item.HasField("mode") else mode)
    return files


def _downward(
    pod: Pod, items: Iterable[DownwardAPIVolumeFile], mode: int, sources: VolumeSources
) -> dict[str, FileContent]:
    files: dict[str, FileContent] = {}
    for item in items:
        if item.HasField("field_ref"):
            text = downward_api.pod_field(pod, item.field_ref.field_path, sources.node)
        else:
            text = downward_api.resource_field(pod, None, item.resource_field_ref, sources.node)
        files[item.path] = FileContent(text.encode(), item.mode if item.HasField("mode") else mode)
    return files


def _certificate(projection: PodCertificateProjection, credential: Credential, mode: int) -> dict[str, FileContent]:
    contents = {
        projection.credential_bundle_path: credential.key + credential.chain,
        projection.key_path: credential.key,
        projection.certificate_chain_path: credential.chain,
    }
    return {path: FileContent(content, mode) for path, content in contents.items() if path}


def _trust_anchors(projection: ClusterTrustBundleProjection, bundles: Iterable[ClusterTrustBundle]) -> bytes:
    """Return the certificates of the selected bundles, each once."""
    if projection.HasField("name"):
        what = f"clustertrustbundle {projection.name!r}"
        found = [each for each in bundles if each.metadata.name == projection.name]
    else:
        what = f"clustertrustbundle of signer {projection.signer_name!r} with matching labels"
        selector = selector_of(projection.label_selector, projection.HasField("label_selector"))
        found = [
            each
            for each in bundles
            if each.spec.signer_name == projection.signer_name and selector.matches(each.metadata.labels)
        ]
    if not found and not projection.optional:
        raise PodConfigError(f"there is no {what}")
    certificates = {part.lstrip() for each in found for part in each.spec.trust_bundle.split(_END) if part.strip()}
    return "".join(f"{each}{_END}\n" for each in sorted(certificates)).encode()


def certificates_of(pod: Pod) -> dict[CertificatePlace, PodCertificateProjection]:
    """Return the certificates that the pod's volumes need."""
    return {
        CertificatePlace(volume.name, index): part.pod_certificate
        for volume in pod.spec.volumes
        for index, part in enumerate(volume.volume_source.projected.sources)
        if part.HasField("pod_certificate")
    }


def needs_trust_bundles(pod: Pod) -> bool:
    """Return whether the pod's volumes have trust anchors."""
    parts = (part for volume in pod.spec.volumes for part in volume.volume_source.projected.sources)
    return any(part.HasField("cluster_trust_bundle") for part in parts)


class TokenRequest(NamedTuple):
    """A token for a pod: its audience ("": the apiserver) and lifetime in seconds."""

    audience: str
    seconds: int


def _token_wanted(projection: ServiceAccountTokenProjection) -> TokenRequest:
    seconds = projection.expiration_seconds if projection.HasField("expiration_seconds") else TOKEN_SECONDS
    return TokenRequest(projection.audience, seconds)


def tokens_of(pod: Pod) -> frozenset[TokenRequest]:
    """Return the tokens that the pod's volumes need."""
    parts = (part for volume in pod.spec.volumes for part in volume.volume_source.projected.sources)
    return frozenset(_token_wanted(p.service_account_token) for p in parts if p.HasField("service_account_token"))


def referenced(pod: Pod) -> tuple[frozenset[str], frozenset[str]]:
    """Return the names of all ConfigMaps and Secrets that the pod refers to."""
    config_maps: set[str] = set()
    secrets: set[str] = {each.name for each in pod.spec.image_pull_secrets}
    for volume in pod.spec.volumes:
        source = volume.volume_source
        if source.HasField("config_map"):
            config_maps.add(source.config_map.local_object_reference.name)
        if source.HasField("secret"):
            secrets.add(source.secret.secret_name)
        for part in source.projected.sources:
            if part.HasField("config_map"):
                config_maps.add(part.config_map.local_object_reference.name)
            if part.HasField("secret"):
                secrets.add(part.secret.local_object_reference.name)
    for container in (*pod.spec.init_containers, *pod.spec.containers, *ephemeral_containers(pod)):
        for each in container.env_from:
            if each.HasField("config_map_ref"):
                config_maps.add(each.config_map_ref.local_object_reference.name)
            if each.HasField("secret_ref"):
                secrets.add(each.secret_ref.local_object_reference.name)
        for variable in container.env:
            if variable.value_from.HasField("config_map_key_ref"):
                config_maps.add(variable.value_from.config_map_key_ref.local_object_reference.name)
            if variable.value_from.HasField("secret_key_ref"):
                secrets.add(variable.value_from.secret_key_ref.local_object_reference.name)
    return frozenset(config_maps - {""}), frozenset(secrets - {""})
