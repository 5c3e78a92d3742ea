# Restores a backup into a new cluster.
apiVersion: kvorum.io/v1alpha1
kind: EtcdRestore
metadata:
  name: copy-of-example
spec:
  source:
    backupRef:
      name: before-upgrade
  clusterName: copy
  template:
    replicas: 3
    storage:
      size: 4Gi
    server:
      autoCompaction: { retention: 1h }
    resources:
      requests: { cpu: 100m, memory: 256Mi }
