# A bucket without static credentials. The Jobs run as a ServiceAccount whose role has access to the bucket.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: etcd-backups
  annotations:
    # For IAM roles for service accounts on EKS. An EKS Pod Identity association needs no annotation.
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/etcd-backups
    # With MinIO, allow the store to send this account's token to its stsEndpoint:
    # kvorum.io/send-to: https://sts.minio-operator.svc.cluster.local:4223
---
apiVersion: kvorum.io/v1alpha1
kind: EtcdBackupStore
metadata:
  name: s3-by-role
spec:
  s3:
    bucket: etcd-backups
    region: eu-central-1
    serviceAccountName: etcd-backups
    # With MinIO, whose PolicyBinding names the ServiceAccount:
    # endpoint: https://minio.my-tenant.svc.cluster.local
    # forcePathStyle: true
    # stsEndpoint: https://sts.minio-operator.svc.cluster.local:4223/sts/my-tenant
