"""Warnings about unknown fields in templates."""

from __future__ import annotations

import pytest
from steer.output import jsonpath, template_check
from steersman import kinds

from tests.apiserver.objects import pod
from tests.support.cli.cluster import Cluster

PODS = kinds.by_name("pods")


@pytest.mark.parametrize(
    "template",
    [
        "{.metadata.name}",
        "{.apiVersion} {.kind}",
        "{.metadata.labels.whatever}",
        "{.metadata.annotations['a/b']}",
        "{.spec.containers[*].image}",
        "{.spec.containers[0].livenessProbe.httpGet.path}",
        '{.status.conditions[?(@.type=="Ready")].status}',
        "{..anything}",
        "{.spec.containers[*]['name', 'nowhere']}",
        "{.spec.containers[0].resources.requests.cpu}",
        "{range .spec.containers[*]}{.name}{end}",
        "plain text",
    ],
)
def test_known_fields_are_accepted(template: str) -> None:
    assert template_check.check_template(PODS, jsonpath.parse(template)) == []


@pytest.mark.parametrize(
    ("template", "expected"),
    [
        ("{.spec.nodName}", "pod.spec has no field 'nodName'; did you mean 'nodeName'?"),
        ("{.spec.containers[*].imag}", "pod.spec.containers has no field 'imag'; did you mean 'image'?"),
        ('{.status.conditions[?(@.typ=="Ready")].status}', "pod.status.conditions has no field 'typ'"),
        ("{range .spec.containers[*]}{.nam}{end}", "pod.spec.containers has no field 'nam'; did you mean 'name'?"),
        ("{.spce}", "pod has no field 'spce'; did you mean 'spec'?"),
    ],
)
def test_unknown_fields_are_reported(template: str, expected: str) -> None:
    [found] = template_check.check_template(PODS, jsonpath.parse(template))
    assert found.startswith(expected)


def test_lists() -> None:
    assert template_check.check_template(PODS, jsonpath.parse("{.items[*].metadata.name}{.kind}"), of_list=True) == []
    [found] = template_check.check_template(PODS, jsonpath.parse("{.items[*].metadta.name}"), of_list=True)
    assert "did you mean 'metadata'?" in found
    [found] = template_check.check_template(PODS, jsonpath.parse("{.spec.nodeName}"), of_list=True)
    assert found == "a list has no field 'spec'; for each pod, use .items[*].spec"


def test_the_command_warns_about_unknown_fields_and_continues(cluster: Cluster, namespace: str) -> None:
    cluster.create(pod("p", namespace))
    done = cluster.run("get", "pods", "-n", namespace, "-o", "custom-columns=N:.metadata.name,X:.spec.nodName")
    assert (done.code, done.out) == (0, "N   X\np   <none>\n")
    assert done.err == "warning: pod.spec has no field 'nodName'; did you mean 'nodeName'?\n"
    done = cluster.run("get", "pods", "-n", namespace, "--sort-by", ".metadata.nam")
    assert done.code == 1
    assert "did you mean 'name'?" in done.err
    done = cluster.run("get", "pods", "-n", namespace, "-o", "jsonpath={.items[*].metadata.name}")
    assert (done.code, done.out, done.err) == (0, "p", "")
