# Reloader restarts the workloads with its annotation when their configuration changes.
apiVersion: v1
kind: ServiceAccount
metadata: {name: reloader}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: reloader}
rules:
- {apiGroups: [""], resources: [configmaps, secrets, namespaces], verbs: [get, list, watch]}
- {apiGroups: [apps], resources: [deployments, daemonsets, statefulsets], verbs: [get, list, update, patch]}
- {apiGroups: [batch], resources: [cronjobs, jobs], verbs: [get, list]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: reloader}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: reloader}
subjects: [{kind: ServiceAccount, name: reloader, namespace: default}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: reloader}
spec:
  replicas: 1
  selector: {matchLabels: {app: reloader}}
  template:
    metadata: {labels: {app: reloader}}
    spec:
      serviceAccountName: reloader
      containers:
      - name: reloader
        image: steersman.local/reloader:1
        readinessProbe: {httpGet: {path: /metrics, port: 9090}, periodSeconds: 2}
