apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources:
  - secrets
  providers:
  - aesgcm:
      keys:
      - name: key1
        secret: NOOGZlll0R2Ge4NtS+8F+XW5j9m/J7+zuNN+wdax4Yw=
  - identity: {}
