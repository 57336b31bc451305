"""Pods for tests of the node agent."""

from __future__ import annotations

from host.runtime import images

WEB = """
apiVersion: v1
kind: ConfigMap
metadata: {name: page}
data: {index.html: "hello\\n", other: x}
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  terminationGracePeriodSeconds: 5
  containers:
  - name: web
    image: steersman.local/busybox:1
    command: [sh, -c, 'trap "exit 0" TERM; httpd -f -p 8080 -h /www & wait']
    volumeMounts: [{name: www, mountPath: /www}]
  volumes:
  - name: www
    configMap: {name: page}
"""


def manifest(name: str, command: str = "sleep 1000", more: str = "") -> str:
    return f"""\
apiVersion: v1
kind: Pod
metadata: {{name: {name}}}
spec:
  terminationGracePeriodSeconds: 1
  {more}
  containers:
  - {{name: main, image: "{images.BUSYBOX}", command: [sh, -c, "{command}"]}}
"""
