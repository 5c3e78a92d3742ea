# A bucket on an S3-compatible server, with its credentials in a Secret.
apiVersion: v1
kind: Secret
metadata:
  name: s3-credentials
stringData:
  accessKeyId: CHANGE-ME
  secretAccessKey: CHANGE-ME
---
apiVersion: kvorum.io/v1alpha1
kind: EtcdBackupStore
metadata:
  name: s3
spec:
  s3:
    bucket: etcd-backups
    prefix: production
    endpoint: https://s3.example.com
    # If a private CA signed the server's certificate, reference a ConfigMap (or kind: Secret) with the CA in ca.crt:
    # caCertificateRef: { name: s3-authority }
    credentialsSecretRef:
      name: s3-credentials
    # proxy: { url: "http://proxy.example.com:3128" }
  # If a ResourceQuota requires limits:
  # jobs:
  #   resources:
  #     requests: { cpu: 100m, memory: 256Mi }
  #     limits: { cpu: "1", memory: 1Gi, ephemeral-storage: 8Gi }
