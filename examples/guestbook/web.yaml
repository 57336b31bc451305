# The application of docs/tutorial.md: a POST signs the guestbook, and every request shows it.
apiVersion: v1
kind: ConfigMap
metadata: {name: guestbook}
data:
  index.cgi: |
    #!/bin/sh
    if [ "$REQUEST_METHOD" = POST ]; then
      set -- --post-data "$(head -c "$CONTENT_LENGTH")"
    fi
    if rows=$(wget -qO- "$@" http://database/); then
      printf 'Content-Type: text/plain\r\n\r\nGuestbook\n%s\n' "$rows"
    else
      printf 'Status: 503 Service Unavailable\r\nContent-Type: text/plain\r\n\r\nThe database does not answer.\n'
    fi
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: guestbook}
spec:
  replicas: 2
  selector:
    matchLabels: {app: guestbook}
  template:
    metadata:
      labels: {app: guestbook}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: steersman.local/busybox:1
          command: [httpd, -f, -p, "8080", -h, /www]
          ports: [{name: http, containerPort: 8080}]
          readinessProbe: {tcpSocket: {port: http}, periodSeconds: 1}
          resources:
            requests: {cpu: 50m, memory: 16Mi}
          volumeMounts: [{name: script, mountPath: /www/cgi-bin}]
      volumes:
        - name: script
          configMap: {name: guestbook, defaultMode: 0755}
---
apiVersion: v1
kind: Service
metadata: {name: guestbook}
spec:
  selector: {app: guestbook}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: guestbook}
spec:
  rules:
    - host: guestbook.test
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: guestbook, port: {number: 80}}}}
