# RabbitMQ finds its peers in the Endpoints of its Service.
apiVersion: v1
kind: ServiceAccount
metadata: {name: rabbitmq}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rabbitmq}
rules:
- {apiGroups: [""], resources: [endpoints], verbs: [get]}
- {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: rabbitmq}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rabbitmq}
subjects: [{kind: ServiceAccount, name: rabbitmq}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rabbitmq}
data:
  enabled_plugins: "[rabbitmq_peer_discovery_k8s]."
  rabbitmq.conf: |
    log.console = true
    cluster_formation.peer_discovery_backend = k8s
    cluster_formation.k8s.address_type = hostname
    cluster_formation.k8s.service_name = rabbitmq
    cluster_formation.k8s.hostname_suffix = .rabbitmq.default.svc.cluster.local
---
apiVersion: v1
kind: Service
metadata: {name: rabbitmq}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: rabbitmq}, ports: [{port: 5672}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: rabbitmq}
spec:
  serviceName: rabbitmq
  selector: {matchLabels: {app: rabbitmq}}
  template:
    metadata: {labels: {app: rabbitmq}}
    spec:
      serviceAccountName: rabbitmq
      enableServiceLinks: false
      terminationGracePeriodSeconds: 5
      containers:
      - name: rabbitmq
        image: steersman.local/debian:1
        command: [sh, -c, "(umask 377; printf test >~/.erlang.cookie); exec rabbitmq-server"]
        env:
        - {name: PATH, value: "/usr/lib/rabbitmq/bin:/usr/bin:/bin"}
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: RABBITMQ_NODENAME, value: "rabbit@$(POD).rabbitmq.default.svc.cluster.local"}
        - {name: RABBITMQ_USE_LONGNAME, value: "true"}
        - {name: LANG, value: C.UTF-8}
        readinessProbe: {tcpSocket: {port: 5672}, periodSeconds: 2}
        volumeMounts: [{name: config, mountPath: /etc/rabbitmq}]
      volumes: [{name: config, configMap: {name: rabbitmq}}]
