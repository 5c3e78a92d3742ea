# A cluster that asks who calls, and an application that may use its own keys, with the certificate in the Secret shop.
apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata:
  name: shared
spec:
  replicas: 3
  storage:
    size: 1Gi
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  auth:
    enabled: true
---
apiVersion: kvorum.io/v1alpha1
kind: EtcdUser
metadata:
  name: shop
spec:
  clusterRef:
    name: shared
  permissions:
    - access: ReadWrite
      prefix: /shop/
    - access: Read
      key: /motd
