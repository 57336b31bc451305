"""Rules of the volumes of pods."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from steersman.errors import FieldViolation
from steersman.rules.validation import names, quantities
from steersman.rules.validation.meta import one_of, selector
from steersman.rules.validation.names import is_local_path, show, violation
from steersman.rules.validation.pods.environment import FILE_FIELDS, amount_of_container, field_of_pod
from steersman.rules.validation.signers import KEY_TYPES, lifetime, signer_name, user_annotations
from steersman.rules.validation.storage import claim, volume

if TYPE_CHECKING:
    from google.protobuf.message import Message

    from steersman.core.v1 import (
        DownwardAPIVolumeFile,
        KeyToPath,
        PodCertificateProjection,
        ProjectedVolumeSource,
        Volume,
    )

TOKEN_S_MIN, TOKEN_S_MAX = 600, 1 << 32
CERTIFICATE_PATHS = ("credential_bundle_path", "key_path", "certificate_chain_path")
PULL_POLICIES = ("Always", "IfNotPresent", "Never")


def volumes(field: str, given: Sequence[Volume], found: list[FieldViolation]) -> set[str]:
    """Validate the volumes of a pod; return their names.

    Args:
        field: path of the volumes.
        given: the volumes.
        found: list to which violations are added.
    """
    seen: set[str] = set()
    for index, each in enumerate(given):
        here, source = f"{field}[{index}]", each.volume_source
        found += names.label_1123(f"{here}.name", each.name)
        if each.name in seen:
            found += violation(f"{here}.name", f"{each.name!r} names two volumes")
        seen.add(each.name)
        sources = source.ListFields()
        if len(sources) != 1:
            what = f"{', '.join(one.json_name for one, _ in sources)} are given" if sources else "none is given"
            found += violation(here, f"needs exactly one source, {what}")
        for one, value in sources:
            found += _source(f"{here}.{one.json_name}", one.name, value)
    return seen


def claim_names(field: str, given: Sequence[Volume], pod: str) -> list[FieldViolation]:
    """Return the violations in the names of claims, which are made for the ephemeral volumes of a pod."""
    made = {f"{pod}-{each.name}": index for index, each in enumerate(given) if each.volume_source.HasField("ephemeral")}
    found = [each for name, index in made.items() for each in names.subdomain(f"{field}[{index}].name", name)]
    for index, each in enumerate(given if made else ()):
        source = each.volume_source
        if source.HasField("persistent_volume_claim") and source.persistent_volume_claim.claim_name in made:
            here = f"{field}[{index}].persistentVolumeClaim.claimName"
            found += violation(here, "is made for another volume of the pod")
    return found


def _source(field: str, name: str, source: Any) -> list[FieldViolation]:
    found = volume.storage(field, name, source)
    if "default_mode" in source.DESCRIPTOR.fields_by_name:
        found += _mode(f"{field}.defaultMode", source, "default_mode")
    match name:
        case "config_map":
            if not source.local_object_reference.name:
                found += violation(f"{field}.name", "required")
            found += _keys(field, source.items)
        case "secret":
            found += _keys(field, source.items)
        case "downward_api":
            found += _files(field, source.items)
        case "projected":
            found += _projected(field, source)
        case "empty_dir" if source.HasField("size_limit"):
            found += quantities.not_negative(f"{field}.sizeLimit", source.size_limit.value)
        case "ephemeral" if not source.HasField("volume_claim_template"):
            found += violation(f"{field}.volumeClaimTemplate", "required")
        case "ephemeral":
            found += claim.spec(f"{field}.volumeClaimTemplate.spec", source.volume_claim_template.spec)
        case "image":
            found += one_of(f"{field}.pullPolicy", source.pull_policy, PULL_POLICIES)
    return found


def _mode(field: str, message: Message, name: str) -> list[FieldViolation]:
    mode = getattr(message, name)
    if not message.HasField(name) or 0 <= mode <= 0o777:
        return []
    return violation(field, f"{mode} is not from 0 to 0777 (511)")


def _path(field: str, text: str) -> list[FieldViolation]:
    """Require a relative path within the volume that does not clash with the files used for atomic updates."""
    if text and is_local_path(text) and not text.startswith(".."):
        return []
    return violation(field, f"{show(text)} is not a relative path without '..'")


def _keys(field: str, items: Sequence[KeyToPath]) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for index, item in enumerate(items):
        here = f"{field}.items[{index}]"
        if not item.key:
            found += violation(f"{here}.key", "required")
        found += _path(f"{here}.path", item.path) + _mode(f"{here}.mode", item, "mode")
    return found


def _files(field: str, items: Sequence[DownwardAPIVolumeFile]) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for index, item in enumerate(items):
        here = f"{field}.items[{index}]"
        found += _path(f"{here}.path", item.path) + _mode(f"{here}.mode", item, "mode")
        if item.HasField("field_ref") == item.HasField("resource_field_ref"):
            found += violation(here, "needs exactly one of fieldRef and resourceFieldRef")
        elif item.HasField("field_ref"):
            found += field_of_pod(f"{here}.fieldRef", item.field_ref, FILE_FIELDS)
        else:
            found += amount_of_container(f"{here}.resourceFieldRef", item.resource_field_ref, named=True)
    return found


def _certificate(field: str, part: PodCertificateProjection) -> list[FieldViolation]:
    found = signer_name(f"{field}.signerName", part.signer_name)
    found += one_of(f"{field}.keyType", part.key_type, KEY_TYPES)
    found += lifetime(f"{field}.maxExpirationSeconds", part.signer_name, part.max_expiration_seconds)
    found += user_annotations(f"{field}.userAnnotations", part.user_annotations)
    given = [name for name in CERTIFICATE_PATHS if getattr(part, name)]
    if not given:
        found += violation(field, "needs credentialBundlePath, or keyPath and certificateChainPath")
    for name in given:
        found += _path(f"{field}.{part.DESCRIPTOR.fields_by_name[name].json_name}", getattr(part, name))
    return found


def _projected(field: str, source: ProjectedVolumeSource) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    paths: set[str] = set()
    for index, each in enumerate(source.sources):
        here = f"{field}.sources[{index}]"
        given = each.ListFields()
        if len(given) > 1:
            found += violation(here, f"needs one source, {len(given)} are given")
            continue
        for one, part in given:
            at = f"{here}.{one.json_name}"
            made = [item.path for item in getattr(part, "items", ())]
            if one.name in ("secret", "config_map"):
                if not part.local_object_reference.name:
                    found += violation(f"{at}.name", "required")
                found += _keys(at, part.items)
            elif one.name == "downward_api":
                found += _files(at, part.items)
            elif one.name == "service_account_token":
                found += _path(f"{at}.path", part.path)
                if not TOKEN_S_MIN <= part.expiration_seconds <= TOKEN_S_MAX:
                    why = f"{part.expiration_seconds} is not from {TOKEN_S_MIN} to {TOKEN_S_MAX}"
                    found += violation(f"{at}.expirationSeconds", why)
            elif one.name == "cluster_trust_bundle":
                found += _path(f"{at}.path", part.path)
                made.append(part.path)
                if part.HasField("name") == part.HasField("signer_name"):
                    found += violation(at, "needs exactly one of name and signerName")
                if part.HasField("signer_name"):
                    found += signer_name(f"{at}.signerName", part.signer_name)
                if part.HasField("label_selector"):
                    found += selector(f"{at}.labelSelector", part.label_selector)
            elif one.name == "pod_certificate":
                found += _certificate(at, part)
                made += [path for path in (getattr(part, name) for name in CERTIFICATE_PATHS) if path]
            for path in made:
                if path in paths:
                    found += violation(at, f"{show(path)} is a duplicate path")
                paths.add(path)
    return found
