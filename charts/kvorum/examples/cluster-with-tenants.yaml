# A cluster that tenants share, each under /tenants/NAME/. See docs/operator/tenants.md.
apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata:
  name: tenants
spec:
  replicas: 3
  storage:
    size: 8Gi
  server:
    # Quotas do not count old revisions, so the history needs its own bound.
    autoCompaction: { retention: 10m }
  resources:
    requests: { cpu: 500m, memory: 1Gi }
  auth:
    enabled: true
  limits:
    # Every tenant gets these limits.
    - eachUnder: /tenants/
      bytes: 100Mi
      keys: 50000
      requestsPerSecond: 500
      readBytesPerSecond: 20Mi
      writeBytesPerSecond: 256Ki
      watches: 1000
    # This entry replaces all of them for one tenant.
    - prefix: /tenants/shop/
      bytes: 500Mi
      keys: 200000
      requestsPerSecond: 2000
      readBytesPerSecond: 50Mi
      writeBytesPerSecond: 1Mi
      watches: 5000
    # A lease belongs to no prefix, so each tenant's user needs an entry.
    - user: tenant-shop
      leases: 1000
  audit:
    rules:
      - { prefix: /tenants/shop/, operations: [Write] }
      - { operations: [Admin, Denied] }
---
# Each tenant needs a user that confines it to its prefix. The user's certificate is in the Secret tenant-shop.
apiVersion: kvorum.io/v1alpha1
kind: EtcdUser
metadata:
  name: tenant-shop
spec:
  clusterRef:
    name: tenants
  permissions:
    - access: ReadWrite
      prefix: /tenants/shop/
