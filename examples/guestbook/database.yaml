# The database of docs/tutorial.md: a table in a file on a volume, served by HTTP. A POST appends a row, and every
# request returns all rows. It is a script, so that it runs in the one image that a lab has without a registry.
apiVersion: v1
kind: ConfigMap
metadata: {name: database}
data:
  index.cgi: |
    #!/bin/sh
    if [ "$REQUEST_METHOD" = POST ]; then
      echo "$(head -c "$CONTENT_LENGTH")" >>/data/rows && sync /data/rows
    fi
    printf 'Content-Type: text/plain\r\n\r\n'
    [ ! -e /data/rows ] || cat /data/rows
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: database}
spec:
  serviceName: database
  selector:
    matchLabels: {app: database}
  template:
    metadata:
      labels: {app: database}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: database
          image: steersman.local/busybox:1
          command: [httpd, -f, -p, "8080", -h, /www]
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 1}
          volumeMounts:
            - {name: script, mountPath: /www/cgi-bin}
            - {name: data, mountPath: /data}
      volumes:
        - name: script
          configMap: {name: database, defaultMode: 0755}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 64Mi}}
---
apiVersion: v1
kind: Service
metadata: {name: database}
spec:
  selector: {app: database}
  ports: [{port: 80, targetPort: http}]
