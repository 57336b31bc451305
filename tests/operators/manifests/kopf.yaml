# An operator on kopf: it writes the length of each Note into its status, and has a finalizer.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: notes.kopf.steersman.test}
spec:
  group: kopf.steersman.test
  scope: Namespaced
  names: {kind: Note, plural: notes}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: kopf}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: kopf}
rules:
- {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [list, watch]}
- {apiGroups: [kopf.steersman.test], resources: [notes, notes/status], verbs: [list, watch, patch]}
- {apiGroups: [""], resources: [namespaces], verbs: [list, watch]}
- {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kopf}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kopf}
subjects: [{kind: ServiceAccount, name: kopf, namespace: default}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kopf}
data:
  handlers.py: |
    import kopf

    @kopf.on.create("notes")
    @kopf.on.update("notes")
    def length(spec, **_):
        return len(spec["text"])

    @kopf.on.delete("notes")
    def deleted(name, **_):
        print("deleted", name, flush=True)
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: kopf}
spec:
  replicas: 1
  selector: {matchLabels: {app: kopf}}
  template:
    metadata: {labels: {app: kopf}}
    spec:
      serviceAccountName: kopf
      containers:
      - name: kopf
        image: steersman.local/debian:1
        command: [python3, -m, kopf, run, --standalone, --all-namespaces, /config/handlers.py]
        volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: kopf}}]
