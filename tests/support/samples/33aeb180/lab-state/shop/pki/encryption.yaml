apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources:
  - secrets
  providers:
  - aesgcm:
      keys:
      - name: key1
        secret: rCIoHMvM/1Wi67Zl1x2gZdq1goJnsiLAlaHNcNl7DVE=
  - identity: {}
