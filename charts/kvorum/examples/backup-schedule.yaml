# A nightly backup. The last seven are kept, and the newest verified backup is always kept.
apiVersion: kvorum.io/v1alpha1
kind: EtcdBackupSchedule
metadata:
  name: nightly
spec:
  clusterRef:
    name: example
  storeRef:
    name: s3
  schedule: "0 3 * * *"
  timeZone: Europe/Berlin
  immediate: true
  retention:
    keepLast: 7
