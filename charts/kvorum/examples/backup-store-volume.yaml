# Backups on a PersistentVolumeClaim. They are lost together with the Kubernetes cluster, so prefer a bucket in production.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 4Gi
---
apiVersion: kvorum.io/v1alpha1
kind: EtcdBackupStore
metadata:
  name: volume
spec:
  persistentVolumeClaim:
    claimName: backups
