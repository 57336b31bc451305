# Each pod has data: in an emptyDir, or in a volume that ties it to its node.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers: [{name: main, image: "app:1", volumeMounts: [{name: data, mountPath: /data}]}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec:
  storageClassName: disk
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /mnt/disk}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n2]}]}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata:
      labels: {app: db}
    spec:
      containers: [{name: main, image: "app:1", volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: fenced}
spec:
  serviceName: fenced
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: fenced}}
  template:
    metadata:
      labels: {app: fenced}
      annotations: {steersman.io/failover: fenced}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers: [{name: main, image: "app:1", volumeMounts: [{name: data, mountPath: /data}]}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: batch}
spec:
  completions: 2
  parallelism: 2
  template:
    metadata:
      labels: {app: batch}
    spec:
      restartPolicy: OnFailure
      volumes: [{name: data, emptyDir: {}}]
      containers: [{name: main, image: "app:1", volumeMounts: [{name: data, mountPath: /data}]}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: daemon}
spec:
  selector: {matchLabels: {app: daemon}}
  template:
    metadata:
      labels: {app: daemon}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers: [{name: main, image: "app:1", volumeMounts: [{name: data, mountPath: /data}]}]
---
apiVersion: v1
kind: Pod
metadata: {name: bare, labels: {app: bare}}
spec:
  nodeName: n1
  volumes: [{name: data, emptyDir: {}}]
  containers: [{name: main, image: "app:1", volumeMounts: [{name: data, mountPath: /data}]}]
---
# These pods are evicted as soon as their node is taken for lost, which shows each mistake about that.
apiVersion: v1
kind: Pod
metadata: {name: impatient-1, labels: {app: impatient}}
spec:
  nodeName: n1
  tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]
  containers: [{name: main, image: "app:1"}]
---
apiVersion: v1
kind: Pod
metadata: {name: impatient-2, labels: {app: impatient}}
spec:
  nodeName: n2
  tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]
  containers: [{name: main, image: "app:1"}]
---
apiVersion: v1
kind: Pod
metadata: {name: impatient-3, labels: {app: impatient}}
spec:
  nodeName: n3
  tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]
  containers: [{name: main, image: "app:1"}]
