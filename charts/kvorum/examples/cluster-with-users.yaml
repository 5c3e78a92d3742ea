# A cluster with authentication, and a user with access to its own keys. The user's certificate is in the Secret shop.
apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata:
  name: shared
spec:
  replicas: 3
  storage:
    size: 4Gi
  server:
    autoCompaction: { retention: 1h }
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
