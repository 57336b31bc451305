apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: db, namespace: shop}
spec:
  instances: 1
  imageName: steersman.local/postgresql:15
  storage: {size: 512Mi}
  bootstrap: {initdb: {postInitApplicationSQL: ["create table orders (item text)", "grant all on orders to app"]}}
---
apiVersion: shop.steersman.test/v1
kind: Offer
metadata: {name: tea, namespace: shop}
spec: {item: tea, discount: 10}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: shop, namespace: shop}
data:
  orders: |
    #!/bin/sh
    [ -z "$QUERY_STRING" ] || echo "insert into orders values (:'item')" | psql -q -v item="$QUERY_STRING" "$DATABASE"
    items=$(psql -Atc 'select item from orders order by item' "$DATABASE") || items=unavailable
    printf 'Content-Type: text/plain\r\n\r\n'
    echo $EDITION: $items
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: shop
        image: steersman.local/postgresql:15
        command: [busybox, httpd, -f, -h, /www]
        env:
        - {name: EDITION, value: first}
        - {name: DATABASE, valueFrom: {secretKeyRef: {name: db-app, key: fqdn-uri}}}
        volumeMounts: [{name: scripts, mountPath: /www/cgi-bin}]
      volumes: [{name: scripts, configMap: {name: shop, defaultMode: 0755}}]
---
apiVersion: v1
kind: Service
metadata: {name: shop, namespace: shop}
spec: {selector: {app: shop}, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, namespace: shop}
spec:
  rules:
  - host: shop.test
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]}
