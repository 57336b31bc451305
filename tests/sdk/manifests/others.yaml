apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: web
spec:
  minAvailable: 60%
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: web}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: site
spec:
  ingressClassName: edge
  defaultBackend:
    resource: {apiGroup: example.org, kind: Bucket, name: static}
  tls:
    - {hosts: [example.org, "*.example.org"], secretName: cert}
  rules:
    - host: "*.example.org"
      http:
        paths:
          - path: /api
            pathType: Prefix
            backend:
              service: {name: web, port: {name: http}}
          - path: /exactly
            pathType: Exact
            backend:
              service: {name: web, port: {number: 8080}}
    - http:
        paths:
          - pathType: ImplementationSpecific
            backend:
              service: {name: web, port: {number: 80}}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: edge
  annotations: {ingressclass.kubernetes.io/is-default-class: "true"}
spec:
  controller: example.org/edge
  parameters: {apiGroup: example.org, kind: EdgeSettings, name: main, scope: Namespace, namespace: edge}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ledger
spec:
  podSelector:
    matchLabels: {app: ledger}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: shop}
          namespaceSelector: {}
        - ipBlock: {cidr: 192.0.2.0/24, except: [192.0.2.128/25]}
      ports:
        - {port: peer}
        - {protocol: UDP, port: 7000, endPort: 7010}
  egress:
    - {}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: shop
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}
  minReplicas: 2
  maxReplicas: 12
  metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}
    - type: ContainerResource
      containerResource: {name: memory, container: shop, target: {type: AverageValue, averageValue: 200Mi}}
    - type: Pods
      pods:
        metric: {name: requests_per_second, selector: {matchLabels: {path: checkout}}}
        target: {type: AverageValue, averageValue: 1500m}
    - type: Object
      object:
        describedObject: {apiVersion: networking.k8s.io/v1, kind: Ingress, name: site}
        metric: {name: latency}
        target: {type: Value, value: "2"}
    - type: External
      external: {metric: {name: queue_length}, target: {type: AverageValue, averageValue: 30}}
  behavior:
    scaleUp:
      policies:
        - {type: Pods, value: 2, periodSeconds: 60}
      tolerance: 50m
    scaleDown:
      stabilizationWindowSeconds: 120
      selectPolicy: Min
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: fast
provisioner: disks.example.org
parameters: {tier: gold}
reclaimPolicy: Retain
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
mountOptions: [discard]
allowedTopologies:
  - matchLabelExpressions:
      - {key: topology.kubernetes.io/zone, values: [z1, z2]}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
metadata:
  name: disk-2-n1
spec:
  attacher: disks.example.org
  nodeName: n1
  source: {persistentVolumeName: disk-2}
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: disks.example.org
spec:
  attachRequired: false
  podInfoOnMount: true
  fsGroupPolicy: File
  storageCapacity: true
  volumeLifecycleModes: [Persistent, Ephemeral]
  requiresRepublish: true
  seLinuxMount: false
  nodeAllocatableUpdatePeriodSeconds: 60
  tokenRequests:
    - {audience: "", expirationSeconds: 900}
    - {audience: disks}
---
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata:
  name: n1
spec:
  drivers:
    - name: disks.example.org
      nodeID: machine-1
      topologyKeys: [topology.kubernetes.io/zone]
      allocatable: {count: 16}
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: sandboxed
handler: gvisor
overhead:
  podFixed: {cpu: 100m, memory: 120Mi}
scheduling:
  nodeSelector: {sandbox: "true"}
  tolerations:
    - {key: sandbox, operator: Exists, effect: NoSchedule}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: web-1
  labels: {kubernetes.io/service-name: web}
addressType: IPv4
endpoints:
  - addresses: [10.244.1.7]
    conditions: {ready: true}
    nodeName: n1
ports:
  - {name: http, port: 80}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: leader
spec:
  holderIdentity: one
  leaseDurationSeconds: 15
  renewTime: "2026-01-31T12:00:00.123456Z"
---
apiVersion: events.k8s.io/v1
kind: Event
metadata:
  name: web.2
eventTime: "2026-01-31T12:00:00.250000Z"
reportingController: example.org/scheduler
reportingInstance: scheduler-1
action: Binding
reason: Scheduled
regarding: {apiVersion: v1, kind: Pod, namespace: default, name: web}
related: {apiVersion: v1, kind: Node, name: n1}
note: It runs on n1.
type: Normal
series: {count: 2, lastObservedTime: "2026-01-31T12:00:01.500000Z"}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: first
value: 100000
globalDefault: false
description: Goes before others.
preemptionPolicy: Never
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: readers
rules:
  - apiGroups: [""]
    resources: [pods, pods/log]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: readers
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: readers}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: watchers}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: editors
rules:
  - apiGroups: [apps]
    resources: [deployments]
    verbs: ["*"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: editors
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: editors}
subjects:
  - {kind: ServiceAccount, namespace: default, name: runner}
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata:
  name: lea
spec:
  signerName: kubernetes.io/kube-apiserver-client
  usages: [client auth]
  expirationSeconds: 86400
  request: >-
    LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIZE1JR0RBZ0VBTUNFeEVUQVBCZ05WQkFvTUNHRmpZMjkxYm5S
    ek1Rd3dDZ1lEVlFRRERBTnNaV0V3V1RBVApCZ2NxaGtqT1BRSUJCZ2dxaGtqT1BRTUJCd05DQUFUaHlEbmNMbmpPeHcwQmU0emwx
    MDEyaW1BSVFnekpMTDlUCmZGN2hLYzd1T2VQSjRXRjhxc0U1VUhBbHpYcEYwMUhMeHhzekw0RE01algvODZOT2lwc1lvQUF3Q2dZ
    SUtvWkkKemowRUF3SURTUUF3UmdJaEFPZFdFM3JxTTBnL2YzTndTT09QRmt6YURCTHUxYmdEYmZnclhXSmw5RlMvQWlFQQp5WG9U
    MTN4cHlkTmNRQWpWdmh3NFNZYkpBZTBzblNJSlpYZUlwYjJmaDFJPQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
---
apiVersion: certificates.k8s.io/v1
kind: PodCertificateRequest
metadata:
  name: web-0
  namespace: default
spec:
  signerName: example.org/mesh
  podName: web-0
  podUID: 3f1d7b0e-43a5-4b41-8a62-0a2c7f6a9d11
  serviceAccountName: web
  serviceAccountUID: 5e0c5f6c-51d8-4f77-9a0f-6d1b7f6f8a22
  nodeName: n1
  nodeUID: 9b5c1c3e-6a56-4a0c-8f0e-3f2f4a6f7c33
  maxExpirationSeconds: 7200
  unverifiedUserAnnotations: {example.org/team: blue}
  stubPKCS10Request: >-
    MH8wMwIBADAAMCowBQYDK2VwAyEA03al4dfUvuJ5jBHVRuqZcC27dLEgKyj2/mn5UAbUAiigADAFBgMrZXADQQAMRrQ6eijIbFjxZroJk/J1HY
    VRUNJvpdvXY8yGL5x5xw8HggDwJQTGUXQAYLa/yTcmuCvx7Ds22XwZe1FktQsI
---
apiVersion: certificates.k8s.io/v1
kind: ClusterTrustBundle
metadata:
  name: example.org:mesh:main
spec:
  signerName: example.org/mesh
  trustBundle: |
    -----BEGIN CERTIFICATE-----
    MIHjMIGWoAMCAQICAQEwBQYDK2VwMBExDzANBgNVBAMMBmFuY2hvcjAeFw0yNjAx
    MDEwMDAwMDBaFw0zNTEyMzAwMDAwMDBaMBExDzANBgNVBAMMBmFuY2hvcjAqMAUG
    AytlcAMhANN2peHX1L7ieYwR1UbqmXAtu3SxICso9v5p+VAG1AIooxMwETAPBgNV
    HRMBAf8EBTADAQH/MAUGAytlcANBAPcwp53QUqpbHfo1CZPCkTFF1Wq6B2la/g54
    HivrQttwqgOn6+if7yx0xaRXhv1fEK+3Ruwq9oOKI8lS+CkcwAY=
    -----END CERTIFICATE-----
---
apiVersion: storage.k8s.io/v1
kind: CSIStorageCapacity
metadata:
  name: fast-n1
storageClassName: fast
nodeTopology:
  matchLabels: {topology.kubernetes.io/zone: z1}
capacity: 100Gi
maximumVolumeSize: 50Gi
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: fast
driver: disks.example.org
deletionPolicy: Delete
parameters: {tier: gold}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata:
  name: monday
spec:
  volumeSnapshotClassName: fast
  source: {persistentVolumeClaimName: data}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotContent
metadata:
  name: snapcontent-monday
spec:
  deletionPolicy: Retain
  driver: disks.example.org
  source: {snapshotHandle: snap-1}
  sourceVolumeMode: Filesystem
  volumeSnapshotRef: {name: monday, namespace: default}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata:
  name: gold
driverName: disks.example.org
parameters: {iops: "4000"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: replicas.example.org
spec:
  failurePolicy: Fail
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    matchPolicy: Exact
    namespaceSelector:
      matchLabels: {env: test}
    objectSelector:
      matchExpressions:
        - {key: skip, operator: DoesNotExist}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments], scope: Namespaced}
    excludeResourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: ["*"], resources: [deployments], resourceNames: [free], scope: "*"}
  matchConditions:
    - {name: not-a-node, expression: "!('system:nodes' in request.userInfo.groups)"}
  variables:
    - {name: most, expression: "int(params.data['most'])"}
  validations:
    - expression: object.spec.replicas <= variables.most
      message: too many replicas
      messageExpression: "'at most ' + string(variables.most) + ' replicas are possible'"
      reason: Forbidden
  auditAnnotations:
    - {key: replicas, valueExpression: string(object.spec.replicas)}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replicas-test
spec:
  policyName: replicas.example.org
  paramRef: {name: limits, namespace: default, parameterNotFoundAction: Deny}
  validationActions: [Deny, Audit]
  matchResources:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments], scope: "*"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: sidecar.example.org
spec:
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: "*"}
  matchConditions:
    - {name: has-no-sidecar, expression: "!object.spec.initContainers.exists(c, c.name == 'proxy')"}
  variables:
    - {name: image, expression: "'proxy:1'"}
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >-
          Object{spec: Object.spec{initContainers: [Object.spec.initContainers{name: "proxy", image: variables.image,
          restartPolicy: "Always"}]}}
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          [JSONPatch{op: "add", path: "/metadata/labels/" + jsonpatch.escapeKey("example.org/proxy"), value: "yes"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: sidecar
spec:
  policyName: sidecar.example.org
  matchResources:
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels: {mesh: "yes"}
    objectSelector: {}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: names.example.org
webhooks:
  - name: names.example.org
    clientConfig:
      service: {namespace: hooks, name: names, path: /validate, port: 8443}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps], scope: Namespaced}
    failurePolicy: Fail
    matchPolicy: Exact
    namespaceSelector:
      matchLabels: {env: test}
    objectSelector: {}
    sideEffects: None
    timeoutSeconds: 5
    admissionReviewVersions: [v1]
    matchConditions:
      - {name: not-skipped, expression: "object.metadata.name != 'skip-me'"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: labels.example.org
webhooks:
  - name: labels.example.org
    clientConfig: {url: "https://hooks.example.org/labels"}
    rules:
      - {apiGroups: [example.org], apiVersions: ["*"], operations: ["*"], resources: ["*/*"], scope: "*"}
    failurePolicy: Ignore
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    sideEffects: NoneOnDryRun
    timeoutSeconds: 10
    admissionReviewVersions: [v1, v1beta1]
    reinvocationPolicy: IfNeeded
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: backups.example.com
spec:
  group: example.com
  names:
    plural: backups
    singular: backup
    shortNames: [bak]
    kind: Backup
    listKind: BackupList
    categories: [all]
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                schedule: {type: string, pattern: '^\S+( \S+){4}$', default: 0 3 * * *}
                replicas: {type: integer}
            status:
              type: object
              properties:
                replicas: {type: integer}
                selector: {type: string}
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - {name: Schedule, type: string, description: When it runs., jsonPath: .spec.schedule, priority: 1}
      deprecated: true
      deprecationWarning: use v2
      selectableFields:
        - jsonPath: .spec.schedule
  conversion:
    strategy: None
  preserveUnknownFields: false
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: v1beta1.external.metrics.k8s.io
spec:
  group: external.metrics.k8s.io
  version: v1beta1
  service: {namespace: monitoring, name: adapter, port: 443}
  insecureSkipTLSVerify: true
  groupPriorityMinimum: 100
  versionPriority: 10
