# The operator of go/operator. The test adds the Secret with its certificate, and fills in the authority.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: greetings.go.steersman.test}
spec:
  group: go.steersman.test
  scope: Namespaced
  names: {kind: Greeting, plural: greetings}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: greetings}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: greetings}
rules:
- {apiGroups: [go.steersman.test], resources: [greetings, greetings/status, greetings/finalizers], verbs: [get, list, watch, update]}
- {apiGroups: [""], resources: [configmaps], verbs: [get, list, watch, create, update]}
- {apiGroups: [""], resources: [events], verbs: [create, patch]}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: greetings}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: greetings}
subjects: [{kind: ServiceAccount, name: greetings, namespace: default}]
---
apiVersion: v1
kind: Service
metadata: {name: greetings}
spec: {selector: {app: greetings}, ports: [{port: 443, targetPort: 9443}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: greetings}
webhooks:
- name: greetings.go.steersman.test
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: default, name: greetings, path: /admit}, caBundle: AUTHORITY}
  rules: [{apiGroups: [go.steersman.test], apiVersions: [v1], resources: [greetings], operations: [CREATE]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: greetings}
spec:
  replicas: 2
  selector: {matchLabels: {app: greetings}}
  template:
    metadata: {labels: {app: greetings}}
    spec:
      serviceAccountName: greetings
      containers:
      - name: greetings
        image: steersman.local/operator:1
        readinessProbe: {tcpSocket: {port: 9443}, periodSeconds: 2}
        volumeMounts: [{name: tls, mountPath: /tmp/k8s-webhook-server/serving-certs}]
      volumes: [{name: tls, secret: {secretName: greetings}}]
