# A static pod for write_objects.py, which gets every default that a static pod can have.
apiVersion: v1
kind: Pod
metadata: {name: static}
spec:
  hostNetwork: true
  priorityClassName: system-node-critical
  initContainers: [{name: prepare, image: prepare}]
  containers:
    - name: web
      image: "web:1"
      ports: [{containerPort: 8080}]
      resources: {limits: {cpu: "0.5"}}
      env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
      readinessProbe: {httpGet: {port: 8080}}
      livenessProbe: {grpc: {port: 8080}}
      lifecycle: {preStop: {httpGet: {port: 8080}}}
  topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}]
  volumes:
    - {name: scratch}
    - {name: host, hostPath: {path: /srv}}
    - {name: image, image: {reference: "files:1"}}
    - {name: iscsi, iscsi: {targetPortal: "192.0.2.7:3260", iqn: "iqn.2026-01.org.example:disk", lun: 0}}
    - {name: ceph, rbd: {monitors: ["192.0.2.7:6789"], image: disk}}
    - {name: azure, azureDisk: {diskName: disk, diskURI: "https://192.0.2.7/disk.vhd"}}
    - {name: labels, downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}}
    - {name: projected, projected: {sources: [{downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}]}}]}}
