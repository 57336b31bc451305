"""Go templates."""

from __future__ import annotations

import pytest
from steer.output.go_template import GoTemplateError, parse, render

from tests.support.cli.cluster import Cluster

PODS = {
    "items": [
        {
            "metadata": {"name": "a", "labels": {"app": "web", "x-y": "1"}},
            "spec": {"containers": [{}, {}]},
            "ready": True,
        },
        {"metadata": {"name": "b"}, "spec": {"containers": [{}]}, "ready": False},
    ],
    "secret": "aGk=",
}


@pytest.mark.parametrize(
    ("template", "text"),
    [
        ('{{range .items}}{{.metadata.name}}{{"\\n"}}{{end}}', "a\nb\n"),
        ("{{range $i, $pod := .items}}{{$i}}={{$pod.metadata.name}} {{end}}", "0=a 1=b "),
        (
            "{{range .items}}{{if .ready}}{{.metadata.name}} is{{else}}, {{.metadata.name}} is not{{end}}{{end}}",
            "a is, b is not",
        ),
        ("{{range .items -}}\n  {{len .spec.containers}},\n{{- end}}", "2,1,"),
        ('{{index (index .items 0).metadata.labels "x-y"}}', "1"),
        ("{{(index .items 1).metadata.labels.app}}", "<no value>"),
        ('{{with (index .items 0).metadata}}{{.name | printf "%5s|"}}{{end}}', "    a|"),
        ("{{range .none}}x{{else}}nothing{{end}}", "nothing"),
        ("{{$n := 0}}{{range .items}}{{$n = len .spec.containers}}{{end}}{{$n}}", "1"),
        ('{{if and (eq "a" "a") (not false)}}yes{{end}}', "yes"),
        ("{{if false}}a{{else if true}}b{{else}}c{{end}}!", "b!"),
        ("{{.secret | base64decode}}{{/* {{unseen}} */}}", "hi"),
        ("{{(index .items 0).metadata.labels}} {{(index .items 1).ready}}", "map[app:web x-y:1] false"),
        ('{{`a}}b`}}{{"}}"}}', "a}}b}}"),
    ],
)
def test_output_of_templates(template: str, text: str) -> None:
    assert render(parse(template), PODS) == text


@pytest.mark.parametrize(
    ("template", "why"),
    [
        ("{{range .items}}", "missing .*end"),
        ("{{end}}", "without if, range or with"),
        ("{{.items", "without"),
        ("{{nosuch .items}}", "unknown function 'nosuch'"),
        ('{{define "x"}}{{end}}', "is not supported"),
        ("{{.secret.name}}", "has no field 'name'"),
        ("{{$x}}", "undefined variable"),
        ("{{index .items 9}}", "index"),
        ("{{len 1}}", "len"),
        ("{{(((((}}", "incomplete"),
    ],
)
def test_errors_in_templates(template: str, why: str) -> None:
    with pytest.raises(GoTemplateError, match=why):
        render(parse(template), PODS)


def test_get_accepts_go_templates(cluster: Cluster) -> None:
    assert cluster.steer("get", "ns", "-o", "go-template={{len .items}}") != "0"
    assert cluster.steer("get", "ns/default", "-o", "go-template={{.metadata.name}}") == "default"
    wrong = cluster.run("get", "ns", "-o", "go-template={{range .items}}")
    assert wrong.code == 2 and "missing {{end}}" in wrong.err
