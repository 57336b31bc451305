# The test copies the stock manifests of CloudNativePG and kube-state-metrics here.
resources: [cloudnative-pg.yaml, kube-state-metrics, prometheus.yaml]
images:
- {name: ghcr.io/cloudnative-pg/cloudnative-pg, newName: steersman.local/cloudnative-pg, newTag: "1"}
- {name: registry.k8s.io/kube-state-metrics/kube-state-metrics, newName: steersman.local/kube-state-metrics, newTag: "1"}
patches:
# The program is built without optimization, so it gets more time and no limits.
- patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: cnpg-controller-manager, namespace: cnpg-system}
    spec:
      template:
        spec:
          containers:
          - name: manager
            imagePullPolicy: Never
            env: [{name: OPERATOR_IMAGE_NAME, value: "steersman.local/cloudnative-pg:1"}]
            resources: {limits: null}
            startupProbe: {failureThreshold: 60, timeoutSeconds: 30}
            livenessProbe: {timeoutSeconds: 30}
            readinessProbe: {timeoutSeconds: 30}
