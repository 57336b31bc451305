"""TokenReview, SubjectAccessReview and related requests. Reviews are answered, not stored."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

import grpc
from steersman.authentication.v1.self_subject_review_pb2 import SelfSubjectReview
from steersman.authentication.v1.token_review_pb2 import TokenReview
from steersman.authorization.v1.local_subject_access_review_pb2 import LocalSubjectAccessReview
from steersman.authorization.v1.self_subject_access_review_pb2 import (
    SelfSubjectAccessReview,
    SelfSubjectAccessReviewSpec,
)
from steersman.authorization.v1.self_subject_rules_review_pb2 import SelfSubjectRulesReview
from steersman.authorization.v1.subject_access_review_pb2 import SubjectAccessReview, SubjectAccessReviewSpec
from steersman.rules.nodes import used_objects

from apiserver import errors
from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline

if TYPE_CHECKING:
    from steersman.authentication.v1 import UserInfo

AUTHENTICATION, AUTHORIZATION = "authentication.k8s.io", "authorization.k8s.io"
TokenReviewer = Callable[[str, tuple[str, ...]], Awaitable[tuple[User, tuple[str, ...]]]]
"""Returns the user of a token, and which of some audiences it is valid for; raises `Unauthenticated`."""

SERVICES = (
    "steersman.authentication.v1.TokenReviews",
    "steersman.authentication.v1.SelfSubjectReviews",
    "steersman.authorization.v1.SubjectAccessReviews",
    "steersman.authorization.v1.LocalSubjectAccessReviews",
    "steersman.authorization.v1.SelfSubjectAccessReviews",
    "steersman.authorization.v1.SelfSubjectRulesReviews",
)


class ReviewHandlers:
    """The handlers of all reviews."""

    def __init__(self, pipeline: RequestPipeline, review_token: TokenReviewer) -> None:
        self._pipeline = pipeline
        self._review_token = review_token

    @property
    def _authorizer(self) -> Authorizer:
        return self._pipeline.authorizer

    def handlers(self) -> list[grpc.GenericRpcHandler]:
        """Return the handlers of all services."""
        rows: dict[str, tuple[str, Any, Any]] = {
            SERVICES[0]: (f"tokenreviews.{AUTHENTICATION}", TokenReview, self.token),
            SERVICES[1]: (f"selfsubjectreviews.{AUTHENTICATION}", SelfSubjectReview, self.self_subject),
            SERVICES[2]: (f"subjectaccessreviews.{AUTHORIZATION}", SubjectAccessReview, self.access),
            SERVICES[3]: (f"localsubjectaccessreviews.{AUTHORIZATION}", LocalSubjectAccessReview, self.local_access),
            SERVICES[4]: (f"selfsubjectaccessreviews.{AUTHORIZATION}", SelfSubjectAccessReview, self.self_access),
            SERVICES[5]: (f"selfsubjectrulesreviews.{AUTHORIZATION}", SelfSubjectRulesReview, self.self_rules),
        }
        return [
            grpc.method_handlers_generic_handler(
                service,
                {
                    "Create": grpc.unary_unary_rpc_method_handler(
                        self._pipeline.unary(resource, "create", call),
                        request_deserializer=message.FromString,
                        response_serializer=message.SerializeToString,
                    )
                },
            )
            for service, (resource, message, call) in rows.items()
        ]

    async def token(self, user: User, request: TokenReview, context: HandlerContext) -> TokenReview:
        """TokenReviews/Create."""
        if not request.spec.token:
            raise errors.BadRequest("spec.token", "required")
        request.status.Clear()
        try:
            found, audiences = await self._review_token(request.spec.token, tuple(request.spec.audiences))
        except errors.Unauthenticated as error:
            request.status.error = str(error)
        else:
            request.status.authenticated = True
            request.status.audiences.extend(audiences)
            _describe(request.status.user, found)
        # The response may be logged. Do not repeat the token in it.
        request.spec.token = ""
        return request

    async def self_subject(self, user: User, request: SelfSubjectReview, context: HandlerContext) -> SelfSubjectReview:
        """SelfSubjectReviews/Create."""
        request.status.Clear()
        _describe(request.status.user_info, user)
        return request

    async def access(self, user: User, request: SubjectAccessReview, context: HandlerContext) -> SubjectAccessReview:
        """SubjectAccessReviews/Create."""
        self._answer(request, _subject(request.spec))
        return request

    async def local_access(
        self, user: User, request: LocalSubjectAccessReview, context: HandlerContext
    ) -> LocalSubjectAccessReview:
        """LocalSubjectAccessReviews/Create."""
        namespace = request.metadata.namespace
        if not namespace:
            raise errors.BadRequest("metadata.namespace", "required for a local review")
        if request.spec.HasField("non_resource_attributes"):
            raise errors.BadRequest("spec.nonResourceAttributes", "must be empty: paths are not namespaced")
        if request.spec.resource_attributes.namespace != namespace:
            raise errors.BadRequest(
                "spec.resourceAttributes.namespace", f"must be the review's namespace {namespace!r}"
            )
        self._answer(request, _subject(request.spec))
        return request

    async def self_access(
        self, user: User, request: SelfSubjectAccessReview, context: HandlerContext
    ) -> SelfSubjectAccessReview:
        """SelfSubjectAccessReviews/Create."""
        self._answer(request, user)
        return request

    def _answer(
        self, request: SubjectAccessReview | LocalSubjectAccessReview | SelfSubjectAccessReview, user: User
    ) -> None:
        attributes = _attributes(request.spec)
        reason = self._authorizer.decide(user, attributes)
        request.status.Clear()
        request.status.allowed = reason is not None
        request.status.reason = reason or f"no rule allows it {attributes.where}"

    async def self_rules(
        self, user: User, request: SelfSubjectRulesReview, context: HandlerContext
    ) -> SelfSubjectRulesReview:
        """SelfSubjectRulesReviews/Create."""
        if not request.spec.namespace:
            raise errors.BadRequest("spec.namespace", "required")
        request.status.Clear()
        for rule in self._authorizer.rules_for(user, request.spec.namespace):
            if rule.paths:
                request.status.non_resource_rules.add(verbs=sorted(rule.verbs), non_resource_urls=sorted(rule.paths))
            else:
                request.status.resource_rules.add(
                    verbs=sorted(rule.verbs),
                    api_groups=sorted(rule.groups),
                    resources=sorted(rule.resources),
                    resource_names=sorted(rule.names),
                )
        request.status.incomplete = user.node is not None
        return request


def _describe(info: UserInfo, user: User) -> None:
    info.username, info.uid = user.name, user.uid
    info.groups.extend(user.groups)
    for name, values in user.extra:
        info.extra.get_or_create(name).items.extend(values)


def _subject(spec: SubjectAccessReviewSpec) -> User:
    if not spec.user and not spec.groups:
        raise errors.BadRequest("spec.user", "a user or at least one group is required")
    return User(spec.user, tuple(spec.groups), spec.uid)


def _attributes(spec: SubjectAccessReviewSpec | SelfSubjectAccessReviewSpec) -> Attributes:
    about_objects = spec.HasField("resource_attributes")
    if about_objects == spec.HasField("non_resource_attributes"):
        raise errors.BadRequest("spec", "exactly one of resourceAttributes and nonResourceAttributes is required")
    if not about_objects:
        return Attributes(spec.non_resource_attributes.verb, path=spec.non_resource_attributes.path or "/")
    resource = spec.resource_attributes
    node = ""
    # For these kinds the node would stand for another selector.
    for each in resource.field_selector.requirements if resource.resource not in used_objects.RESOURCES else ():
        if each.key == "spec.nodeName" and each.operator == "In" and len(each.values) == 1:
            node = each.values[0]
    return Attributes(
        resource.verb, resource.resource, resource.group, resource.subresource, resource.namespace, resource.name, node
    )
