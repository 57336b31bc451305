# Flux's controllers from their stock manifests, which the test copies here, and a git server.
namespace: flux-system
resources:
- git.yaml
- source-controller/crd
- source-controller/rbac
- source-controller/manager
- kustomize-controller/crd
- kustomize-controller/rbac
- kustomize-controller/manager
images:
- {name: fluxcd/source-controller, newName: steersman.local/source-controller, newTag: "1"}
- {name: fluxcd/kustomize-controller, newName: steersman.local/kustomize-controller, newTag: "1"}
patches:
- target: {kind: Deployment, name: .*-controller}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/livenessProbe/timeoutSeconds, value: 30}
- target: {kind: Deployment, name: kustomize-controller}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --no-remote-bases}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --requeue-dependency=5s}
