apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: home, namespace: flux-system}
spec: {url: "http://git.flux-system.svc.cluster.local/cgi-bin/git/home", ref: {branch: main}, interval: 10s}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: infrastructure, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: home}
  path: infrastructure
  interval: 1h
  retryInterval: 10s
  timeout: 5m
  prune: true
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: definitions, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: home}
  path: definitions
  interval: 1h
  retryInterval: 10s
  timeout: 5m
  prune: true
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: shop, namespace: flux-system}
spec:
  sourceRef: {kind: GitRepository, name: home}
  path: shop
  interval: 20s
  retryInterval: 10s
  timeout: 5m
  prune: true
  dependsOn: [{name: infrastructure}, {name: definitions}]
