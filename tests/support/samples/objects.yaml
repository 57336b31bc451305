# Objects for write_objects.py, with as few fields as possible, so that a release fills in its defaults.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: plain, namespace: shop}
spec:
  selector: {matchLabels: {app: plain}}
  template:
    metadata: {labels: {app: plain}}
    spec: {containers: [{name: web, image: "web:1"}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: rich, namespace: shop}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: rich}}
  template:
    metadata: {labels: {app: rich}}
    spec:
      hostNetwork: true
      serviceAccountName: default
      initContainers: [{name: prepare, image: prepare}]
      containers:
        - name: web
          image: "web:1"
          ports: [{containerPort: 8080}]
          resources: {limits: {cpu: "0.5", memory: 1024Mi}}
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          readinessProbe: {httpGet: {port: 8080}}
          livenessProbe: {grpc: {port: 8080}}
          lifecycle: {preStop: {httpGet: {port: 8080}}}
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}]
      volumes:
        - {name: scratch}
        - {name: limited, emptyDir: {sizeLimit: 0.5Gi}}
        - {name: host, hostPath: {path: /srv}}
        - {name: settings, configMap: {name: settings}}
        - {name: image, image: {reference: "files:1"}}
        - {name: ceph, rbd: {monitors: ["192.0.2.7:6789"], image: disk}}
        - {name: labels, downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      serviceAccountName: default
      containers: [{name: db, image: "db:1", resources: {limits: {memory: 64Mi}}}, {name: backup, image: "backup:1"}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: manual, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1024Mi}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: db}
spec: {storageClassName: manual, accessModes: [ReadWriteOnce], capacity: {storage: 1024Mi}, hostPath: {path: /srv/db}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: shop}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {containers: [{name: agent, image: "agent:1"}]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: import, namespace: shop}
spec:
  template:
    spec: {restartPolicy: Never, serviceAccountName: default, containers: [{name: import, image: "import:1"}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: shop}
spec:
  schedule: "* * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec: {restartPolicy: Never, containers: [{name: report, image: "report:1"}]}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old, namespace: shop}
spec:
  template:
    metadata: {labels: {app: old}}
    spec: {containers: [{name: old, image: "old:1"}]}
---
apiVersion: v1
kind: Service
metadata: {name: plain, namespace: shop}
spec: {type: LoadBalancer, externalTrafficPolicy: Local, selector: {app: plain}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec: {clusterIP: None, selector: {app: db}}
---
apiVersion: v1
kind: Service
metadata: {name: alias, namespace: shop}
spec: {type: ExternalName, externalName: db.shop.svc.cluster.local}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: unused.example.org}
webhooks:
  - name: unused.example.org
    clientConfig: {service: {namespace: shop, name: unused}}
    rules: [{apiGroups: [example.org], apiVersions: [v1], operations: [CREATE], resources: [unused]}]
    sideEffects: None
    admissionReviewVersions: [v1]
---
# The rest is invalid today, and 33aeb18 accepted it.
apiVersion: v1
kind: Pod
metadata: {name: lenient, namespace: shop, finalizers: [example.org/kept]}
spec:
  hostAliases: [{ip: nowhere, hostnames: [db]}]
  containers: [{name: web, image: "web:1", securityContext: {runAsUser: -1}}]
  volumes: [{name: scratch, emptyDir: {sizeLimit: plenty}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: lenient, namespace: shop}
spec:
  selector: {matchLabels: {app: lenient}}
  template:
    metadata: {labels: {app: lenient}}
    spec:
      hostAliases: [{ip: nowhere, hostnames: [db]}]
      containers: [{name: web, image: "web:1"}]
---
apiVersion: v1
kind: Service
metadata: {name: lenient, namespace: shop}
spec: {loadBalancerSourceRanges: [everywhere], ports: [{port: 80}]}
