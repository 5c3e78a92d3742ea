# Replaces the data of the cluster `example` with a backup. The old data is deleted once the restored cluster is
# available.
apiVersion: kvorum.io/v1alpha1
kind: EtcdRestore
metadata:
  name: example-goes-back
spec:
  source:
    backupRef:
      name: before-upgrade
  clusterName: example
  inPlace: true
