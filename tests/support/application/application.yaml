# A web server on each node, a database on a claim that only they may reach, and a visitor on each node.
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 2379}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: db
          image: steersman.local/database:1
          args: [--data-dir=/data/db, "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://db:2379"]
          readinessProbe: {tcpSocket: {port: 2379}, periodSeconds: 5, timeoutSeconds: 5}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 400Mi}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db}
spec:
  podSelector: {matchLabels: {app: db}}
  ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data:
  # /cgi-bin/order?VALUE stores the value, and /cgi-bin/order shows it. "bw==" is the key.
  order: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\n'
    ask() { timeout 20 wget -qO- --post-data "$2" "http://db:2379/v3/kv/$1"; }
    [ -z "$QUERY_STRING" ] || ask put "{\"key\": \"bw==\", \"value\": \"$(printf %s "$QUERY_STRING" | base64)\"}" >/dev/null
    echo "$NODE has $(ask range '{"key": "bw=="}' | sed -n 's/.*"value":"\([^"]*\)".*/\1/p' | base64 -d)"
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
      securityContext: {runAsUser: 1000}
      containers:
        - name: web
          image: steersman.local/busybox:1
          command: [httpd, -f, -p, "80", -h, /www]
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 5, timeoutSeconds: 5}
          volumeMounts: [{name: page, mountPath: /www/cgi-bin}]
      volumes: [{name: page, configMap: {name: web, defaultMode: 493}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: visitor}
spec:
  selector: {matchLabels: {app: visitor}}
  template:
    metadata: {labels: {app: visitor}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: visitor, image: "steersman.local/busybox:1", command: [sleep, inf]}]
