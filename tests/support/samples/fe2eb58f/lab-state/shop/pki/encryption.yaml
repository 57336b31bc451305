apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources:
  - secrets
  providers:
  - aesgcm:
      keys:
      - name: key1
        secret: kY9+U1xgLwSznjqTubfhSSJNsssWXabpXKMy5lfEatc=
  - identity: {}
