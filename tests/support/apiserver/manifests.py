"""Manifests as plain data, and the owners of an object's fields."""

import json

from steersman.messages import codec


def web(main=None, pod=None, **spec):
    """Return a Deployment; `main` has fields of its container, and `pod` of its pods' spec."""
    containers = [{"name": "main", "image": "a:1", **(main or {})}]
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": containers, **(pod or {})}}
    spec = {"selector": {"matchLabels": {"app": "web"}}, "template": template, **spec}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}


def env(*names):
    return {"env": [{"name": name, "value": "1"} for name in names]}


def variables(deployment):
    return "".join(each.name for each in deployment.spec.template.spec.containers[0].env)


def spec_of(obj):
    return codec.encode(obj)["spec"]


def owners(obj):
    """Return the FieldsV1 of each entry by "manager/operation", with "/subresource" if it has one."""
    return {
        "/".join(filter(None, (e.manager, e.operation, e.subresource))): json.loads(e.fields_v1.raw)
        for e in obj.metadata.managed_fields
    }
