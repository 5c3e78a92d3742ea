apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata:
  name: example
spec:
  # Three members survive the loss of one.
  replicas: 3
  # The memory limit bounds the number of keys.
  resources:
    requests: { cpu: 500m, memory: 1Gi }
    limits: { memory: 1Gi }
  # Half of each volume is the quota.
  storage: { size: 10Gi }
  # Without this, history grows until a
  # client compacts it.
  server:
    autoCompaction: { retention: 1h }
  # Each member gets its own node.
  scheduling: { podAntiAffinity: Required }
  # Each client needs a certificate.
  tls: { mode: Required }
  # Deleting this object keeps the volumes.
  deletionPolicy: Retain
