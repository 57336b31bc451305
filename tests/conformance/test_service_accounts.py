"""ServiceAccounts, their tokens and the certificate of the cluster."""

from __future__ import annotations

import asyncio

import jwt
import pytest
from steersman import auth_reviews, errors
from steersman.authentication.v1 import TokenReview
from steersman.authorization.v1 import LocalSubjectAccessReview, SubjectAccessReview
from steersman.core.v1 import ConfigMap, Namespace, ServiceAccount
from steersman.rbac.v1 import RoleBinding
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import check_life
from tests.support.conformance import pod

ROOT_CA = "kube-root-ca.crt"


@behaviour("allow opting out of API token automount")
async def test_pods_and_accounts_opt_out_of_tokens(plane: ControlPlane) -> None:
    for account_says in (None, True, False):
        account = ServiceAccount(metadata={"name": f"mount-{account_says}".lower(), "namespace": "default"})
        if account_says is not None:
            account.automount_service_account_token = account_says
        await plane.api.serviceaccounts.create(account)
        for pod_says in (None, True, False):
            wanted = pod(f"{account.metadata.name}-{pod_says}".lower(), "default")
            wanted.spec.service_account_name = account.metadata.name
            if pod_says is not None:
                wanted.spec.automount_service_account_token = pod_says
            created = await plane.api.pods.create(wanted)
            is_mounted = any("serviceaccount" in each.mount_path for each in created.spec.containers[0].volume_mounts)
            assert is_mounted == (pod_says if pod_says is not None else account_says is not False)


@behaviour("create a serviceAccountToken and ensure a successful TokenReview")
async def test_a_token_is_authenticated(plane: ControlPlane) -> None:
    await plane.api.serviceaccounts.create(ServiceAccount(metadata={"name": "robot", "namespace": "default"}))
    token = await auth_reviews.create_token(plane.api, "robot")
    review = TokenReview()
    review.spec.token = token.status.token
    answer = await auth_reviews.ask(plane.api, review)
    assert answer.status.authenticated
    assert answer.status.user.username == "system:serviceaccount:default:robot"
    assert not answer.status.error
    review.spec.token = review.spec.token[:-8] + "A" * 8
    assert not (await auth_reviews.ask(plane.api, review)).status.authenticated


@behaviour("OIDC discovery of service account issuer")
async def test_a_program_verifies_its_token_with_the_keys_of_the_issuer(plane: ControlPlane) -> None:
    token = (await auth_reviews.create_token(plane.api, "default", audiences=["shop"])).status.token
    issuer = await auth_reviews.token_issuer(plane.api)
    keys = jwt.PyJWKSet.from_json(issuer.json_web_key_set)
    header = jwt.get_unverified_header(token)
    # The clock of the control plane is virtual.
    content = jwt.decode(
        token,
        keys[header["kid"]],
        algorithms=[header["alg"]],
        audience="shop",
        issuer=issuer.issuer,
        options={"verify_exp": False, "verify_nbf": False, "verify_iat": False},
    )
    assert content["sub"] == "system:serviceaccount:default:default"


@behaviour("guarantee kube-root-ca.crt exist in any namespace")
async def test_every_namespace_has_the_root_certificate(plane: ControlPlane) -> None:
    await plane.api.namespaces.create(Namespace(metadata={"name": "fresh"}))
    client = plane.api.configmaps
    found = await client.wait(ROOT_CA, lambda each: each is not None, namespace="fresh", timeout_s=60)
    assert found is not None
    certificate = found.data["ca.crt"]
    await client.delete(ROOT_CA, namespace="fresh")
    await client.wait(ROOT_CA, lambda each: each is not None, namespace="fresh", timeout_s=60)

    def spoil(each: ConfigMap) -> None:
        each.data["ca.crt"] = ""

    await client.modify(ROOT_CA, spoil, namespace="fresh")
    await asyncio.sleep(30)
    assert (await client.get(ROOT_CA, namespace="fresh")).data["ca.crt"] == certificate


@behaviour("lifecycle of a ServiceAccount")
async def test_the_life_of_an_account(plane: ControlPlane) -> None:
    account = ServiceAccount(metadata={"name": "robot", "namespace": "default"})
    found = await check_life(plane.api.serviceaccounts, account, {"automountServiceAccountToken": False})
    assert found.HasField("automount_service_account_token") and not found.automount_service_account_token


@behaviour("update a ServiceAccount")
async def test_an_account_is_updated(plane: ControlPlane) -> None:
    account = ServiceAccount(metadata={"name": "robot", "namespace": "default"}, automount_service_account_token=False)
    await plane.api.serviceaccounts.create(account)

    def change(found: ServiceAccount) -> None:
        found.automount_service_account_token = True

    await plane.api.serviceaccounts.modify("robot", change)
    assert (await plane.api.serviceaccounts.get("robot")).automount_service_account_token


@behaviour("SubjectReview API operations")
async def test_access_reviews_agree_with_real_requests(plane: ControlPlane) -> None:
    robot = await plane.connect("system:serviceaccount:default:robot", "system:serviceaccounts", "system:authenticated")

    async def reviews() -> list[bool]:
        attributes = {"namespace": "default", "verb": "list", "resource": "configmaps"}
        spec = {"user": "system:serviceaccount:default:robot", "resource_attributes": attributes}
        asked = (SubjectAccessReview(spec=spec), LocalSubjectAccessReview(metadata={"namespace": "default"}, spec=spec))
        return [(await auth_reviews.ask(plane.api, review)).status.allowed for review in asked]

    assert await reviews() == [False, False]
    with pytest.raises(errors.Forbidden):
        await robot.configmaps.list(namespace="default")
    binding = RoleBinding(metadata={"name": "robot", "namespace": "default"})
    binding.role_ref.api_group, binding.role_ref.kind = "rbac.authorization.k8s.io", "ClusterRole"
    binding.role_ref.name = "view"
    binding.subjects.add(kind="ServiceAccount", name="robot", namespace="default")
    await plane.api.rolebindings.create(binding)
    await asyncio.sleep(30)
    assert await reviews() == [True, True]
    assert await robot.configmaps.list(namespace="default")
