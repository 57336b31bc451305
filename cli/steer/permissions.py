"""Asks the apiserver what the user may do."""

from __future__ import annotations

from steersman import auth_reviews
from steersman.authorization.v1.self_subject_access_review_pb2 import SelfSubjectAccessReview
from steersman.client import Api


async def is_allowed(api: Api, verb: str, resource: str, namespace: str, name: str = "", subresource: str = "") -> bool:
    """Return whether the user has a permission for a resource, given as its plural with the group."""
    review = SelfSubjectAccessReview()
    attributes = review.spec.resource_attributes
    attributes.resource, _, attributes.group = resource.partition(".")
    attributes.verb = verb
    attributes.namespace = namespace
    attributes.name = name
    attributes.subresource = subresource
    return (await auth_reviews.ask(api, review)).status.allowed
