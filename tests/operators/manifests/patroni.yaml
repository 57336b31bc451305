# PostgreSQL under Patroni, whose store is the Endpoints `db`. A commit waits for one replica.
apiVersion: v1
kind: ServiceAccount
metadata: {name: patroni}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: patroni}
rules:
- {apiGroups: [""], resources: [endpoints], verbs: [create, get, list, watch, patch, update, delete, deletecollection]}
- {apiGroups: [""], resources: [pods], verbs: [get, list, watch, patch, update]}
- {apiGroups: [""], resources: [services], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: patroni}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: patroni}
subjects: [{kind: ServiceAccount, name: patroni}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: patroni}
data:
  patroni.yaml: |
    scope: db
    kubernetes: {namespace: default, labels: {app: db}, use_endpoints: true, ports: [{port: 5432}]}
    restapi: {listen: "0.0.0.0:8008"}
    bootstrap:
      dcs:
        synchronous_mode: true
        synchronous_mode_strict: true
        postgresql: {use_pg_rewind: true}
      initdb: [data-checksums]
      pg_hba: [host all all all trust, host replication all all trust]
    postgresql:
      listen: "0.0.0.0:5432"
      data_dir: /data/pg
      bin_dir: /usr/lib/postgresql/15/bin
      pgpass: /tmp/pgpass
      parameters: {unix_socket_directories: /tmp}
      authentication: {superuser: {username: app}, replication: {username: standby}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 3
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db, cluster-name: db}}
    spec:
      serviceAccountName: patroni
      securityContext: {runAsUser: 65534, runAsGroup: 65534, fsGroup: 65534, fsGroupChangePolicy: OnRootMismatch}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}
      containers:
      - name: patroni
        image: steersman.local/debian:1
        command: [patroni, /config/patroni.yaml]
        env:
        - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: PATRONI_KUBERNETES_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(PATRONI_KUBERNETES_POD_IP):8008"}
        - {name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(PATRONI_KUBERNETES_POD_IP):5432"}
        readinessProbe: {httpGet: {path: /readiness, port: 8008}, periodSeconds: 3}
        volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: patroni}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
