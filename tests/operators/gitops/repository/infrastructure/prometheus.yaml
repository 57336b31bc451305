# Prometheus scrapes the apiserver and the nodes with its token, and checks their certificates.
apiVersion: v1
kind: ServiceAccount
metadata: {name: prometheus, namespace: default}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: prometheus}
rules:
- {apiGroups: [""], resources: [nodes, services, endpoints, pods], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [nodes/metrics, nodes/proxy], verbs: [get]}
- {nonResourceURLs: [/metrics], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: prometheus}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: prometheus}
subjects: [{kind: ServiceAccount, name: prometheus, namespace: default}]
---
apiVersion: v1
kind: Service
metadata: {name: prometheus, namespace: default}
spec: {selector: {app: prometheus}, ports: [{port: 80, targetPort: 9090}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: prometheus, namespace: default}
data:
  prometheus.yaml: |
    global: {scrape_interval: 20s, scrape_timeout: 20s}
    scrape_configs:
    - job_name: kubelet
      <<: &nodes
        scheme: https
        bearer_token_file: &token /var/run/secrets/kubernetes.io/serviceaccount/token
        tls_config: {ca_file: &authority /var/run/secrets/kubernetes.io/serviceaccount/ca.crt}
        kubernetes_sd_configs: [{role: node}]
    - {<<: *nodes, job_name: cadvisor, metrics_path: /metrics/cadvisor}
    - {<<: *nodes, job_name: resource, metrics_path: /metrics/resource}
    - {<<: *nodes, job_name: probes, metrics_path: /metrics/probes}
    - <<: *nodes
      job_name: proxy
      relabel_configs:
      - {target_label: __address__, replacement: "kubernetes.default.svc:443"}
      - {source_labels: [__meta_kubernetes_node_name], target_label: __metrics_path__, replacement: /api/v1/nodes/$1/proxy/metrics/cadvisor}
    - job_name: apiserver
      scheme: https
      bearer_token_file: *token
      tls_config: {ca_file: *authority, server_name: kubernetes}
      kubernetes_sd_configs: [{role: endpoints}]
      relabel_configs:
      - source_labels: [__meta_kubernetes_service_label_component, __meta_kubernetes_service_label_provider, __meta_kubernetes_endpoint_port_name]
        regex: apiserver;kubernetes;https
        action: keep
    - job_name: kube-state-metrics
      static_configs: [{targets: ["kube-state-metrics.kube-system.svc.cluster.local:8080"]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: prometheus, namespace: default}
spec:
  selector: {matchLabels: {app: prometheus}}
  template:
    metadata: {labels: {app: prometheus}}
    spec:
      serviceAccountName: prometheus
      containers:
      - name: prometheus
        image: steersman.local/postgresql:15
        command: [prometheus, --config.file=/config/prometheus.yaml]
        readinessProbe: {httpGet: {path: /-/ready, port: 9090}, timeoutSeconds: 30}
        volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: prometheus}}]
