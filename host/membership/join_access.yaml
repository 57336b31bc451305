# What a machine may read with a join token, before it has an identity of its own.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "steersman:join"}
rules:
  # To refuse a name that a node has already.
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "steersman:join"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "steersman:join"}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers"}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: "steersman:join", namespace: kube-system}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [cluster-settings, kube-root-ca.crt], verbs: [get]}
  # Mirrors and TLS settings. The credentials are in another Secret.
  - {apiGroups: [""], resources: [secrets], resourceNames: [cluster-registries], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: "steersman:join", namespace: kube-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "steersman:join"}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers"}]
---
# For `steer restart`, which applies changed settings.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: "steersman:cluster-settings", namespace: kube-system}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [cluster-settings], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: "steersman:cluster-settings", namespace: kube-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "steersman:cluster-settings"}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}]
---
# The keys of the control planes are encrypted; the tokens of further control planes contain the key.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: "steersman:join-control-plane", namespace: kube-system}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [control-plane-keys], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: "steersman:join-control-plane", namespace: kube-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "steersman:join-control-plane"}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers:control-plane"}]
---
# Credentials of registries: for nodes, and for further control planes, whose tokens give away the cluster anyway.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: "steersman:registry-credentials", namespace: kube-system}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [cluster-registry-credentials], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: "steersman:registry-credentials", namespace: kube-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "steersman:registry-credentials"}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers:control-plane"}
