# A store with client-side encryption. Keep a copy of the key elsewhere: you cannot restore a snapshot without it.
#   age-keygen -o key.txt
#   kubectl create secret generic backup-key --from-file=key.txt
apiVersion: kvorum.io/v1alpha1
kind: EtcdBackupStore
metadata:
  name: encrypted
spec:
  encryption:
    keySecretRef:
      name: backup-key
  s3:
    bucket: etcd-backups
    prefix: encrypted
    endpoint: https://s3.example.com
    credentialsSecretRef:
      name: s3-credentials
