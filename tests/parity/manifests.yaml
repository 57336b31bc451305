# A small valid object of each kind, for scenarios to change. The names of cluster-scoped objects contain $NS.
pod: {apiVersion: v1, kind: Pod, metadata: {name: web, labels: {app: web}},
  spec: &pod {containers: [{name: main, image: "shop/web:1"}]}}
podtemplate: {apiVersion: v1, kind: PodTemplate, metadata: {name: web},
  template: &template {metadata: {labels: {app: web}}, spec: *pod}}
deployment: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web},
  spec: &workload {selector: &selector {matchLabels: {app: web}}, template: *template}}
replicaset: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, spec: *workload}
daemonset: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, spec: *workload}
statefulset: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {<<: *workload, serviceName: web}}
rc: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {template: *template}}
revision: {apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: web}, revision: 1, data: {a: b}}
job: {apiVersion: batch/v1, kind: Job, metadata: {name: web},
  spec: &job {template: {spec: {restartPolicy: Never, containers: [{name: main, image: "succeed:1"}]}}}}
cronjob: {apiVersion: batch/v1, kind: CronJob, metadata: {name: web},
  spec: {schedule: "0 0 29 2 *", jobTemplate: {spec: *job}}}
hpa: {apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web},
  spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, maxReplicas: 5}}
pdb: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {selector: *selector}}

configmap: {apiVersion: v1, kind: ConfigMap, metadata: {name: web}}
secret: {apiVersion: v1, kind: Secret, metadata: {name: web}}
lease: {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: web}}
event: {apiVersion: v1, kind: Event, metadata: {name: web}, involvedObject: {kind: Pod, name: web, namespace: $NS},
  reason: Tried, type: Normal, message: tried}
quota: {apiVersion: v1, kind: ResourceQuota, metadata: {name: web}}
limitrange: {apiVersion: v1, kind: LimitRange, metadata: {name: web}}
namespace: {apiVersion: v1, kind: Namespace, metadata: {name: $NS-other}}

service: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
endpoints: {apiVersion: v1, kind: Endpoints, metadata: {name: web},
  subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{port: 80}]}]}
endpointslice: {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web}, addressType: IPv4,
  endpoints: [{addresses: [192.0.2.1]}], ports: [{port: 80}]}
ingress: {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web},
  spec: {rules: [{host: shop.example, http: {paths: [{path: /, pathType: Prefix,
    backend: {service: {name: web, port: {number: 80}}}}]}}]}}
ingressclass: {apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: $NS},
  spec: {controller: shop.example/ingress}}
networkpolicy: {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web},
  spec: {podSelector: *selector}}

serviceaccount: {apiVersion: v1, kind: ServiceAccount, metadata: {name: web}}
role: {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: web},
  rules: &rules [{apiGroups: [""], resources: [pods], verbs: [get, list]}]}
rolebinding: {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: web},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: web}, subjects: [{kind: User, name: $NS}]}
clusterrole: {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: $NS}, rules: *rules}
clusterrolebinding: {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: $NS},
  roleRef: {kind: ClusterRole, name: $NS}, subjects: [{kind: User, name: $NS}]}
csr: {apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: $NS},
  spec: {signerName: shop.example/signer, usages: [client auth],
    request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHTU1FQUNBUUF3RFRFTE1Ba0dBMVVFQXd3Q2FtOHdLakFGQmdNclpYQURJUUE5bmRXdUsxUFlZSVJoSmtDcAp5ZnJTdjdtcElzbzV3RnkyQVYwWUpMRFJUNkFBTUFVR0F5dGxjQU5CQU9EWjlad3N5K3lZcTBmZzdyMSs5bm1TCkJib0NhVGt3cGpyK0svdTNuRkUyUVhNYmZmYmxYZGFjZWxhZHh4N2J0N25aYTJjdnl1c01CNCs0T01ydk9BND0KLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==}}

# Without addresses, so that nothing connects to it. The taint keeps the pods of other scenarios away.
node: {apiVersion: v1, kind: Node, metadata: {name: $NS, labels: {own: $NS}},
  spec: {taints: [{key: own, value: $NS, effect: NoSchedule}]},
  status: {capacity: {cpu: "64", memory: 256Gi, pods: "1000"}, conditions: [{type: Ready, status: "True"}]}}
priorityclass: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: $NS}, value: 100}
runtimeclass: {apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: $NS}, handler: runc}
apiservice: {apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.$NS.test},
  spec: {group: $NS.test, version: v1, groupPriorityMinimum: 100, versionPriority: 10, service: {namespace: $NS, name: web}}}

pvc: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: web},
  spec: {storageClassName: $NS, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
pv: {apiVersion: v1, kind: PersistentVolume, metadata: {name: $NS},
  spec: {storageClassName: $NS, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /srv/data}}}
storageclass: {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $NS},
  provisioner: kubernetes.io/no-provisioner}
csidriver: {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: $NS}, spec: {}}
csinode: {apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: $NS}, spec: {drivers: [{name: $NS, nodeID: a}]}}
capacity: {apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: web}, storageClassName: $NS,
  capacity: 1Gi}
attachment: {apiVersion: storage.k8s.io/v1, kind: VolumeAttachment, metadata: {name: $NS},
  spec: {attacher: $NS, nodeName: $NS, source: {persistentVolumeName: $NS}}}
attributesclass: {apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, metadata: {name: $NS}, driverName: $NS,
  parameters: {iops: "100"}}

# Without rules, so that nothing is called.
validatingwebhook: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration,
  metadata: {name: $NS}, webhooks: &webhooks [{name: check.shop.example, admissionReviewVersions: [v1],
    sideEffects: None, clientConfig: {service: {namespace: $NS, name: web}}}]}
mutatingwebhook: {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration,
  metadata: {name: $NS}, webhooks: *webhooks}
policy: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: $NS},
  spec: {validations: [{expression: "object.metadata.name != 'forbidden'"}], matchConstraints: {resourceRules: [
    {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]}}}
policybinding: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding,
  metadata: {name: $NS}, spec: {policyName: $NS, validationActions: [Deny],
    matchResources: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NS}}}}}

crd: {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: sites.$NS.example},
  spec: {group: $NS.example, scope: Namespaced, names: {kind: Site, plural: sites}, versions: [{name: v1,
    served: true, storage: true,
    subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}},
    additionalPrinterColumns: [{name: Replicas, type: integer, jsonPath: .spec.replicas}],
    schema: {openAPIV3Schema: {type: object, properties: {
      spec: {type: object, properties: {
        replicas: {type: integer, minimum: 0, default: 1},
        hosts: {type: array, items: {type: string}, default: ["*"]},
        limits: {type: object, additionalProperties: {type: string}},
        note: {type: string, nullable: true},
        public: {type: boolean},
        extra: {type: object, x-kubernetes-preserve-unknown-fields: true}}},
      status: {type: object, properties: {replicas: {type: integer}}}}}}}]}}
site: {apiVersion: $NS.example/v1, kind: Site, metadata: {name: web}, spec: {}}
