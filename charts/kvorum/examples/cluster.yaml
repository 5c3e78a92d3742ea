# Three members with 4 GiB each, spread across nodes if possible. Clients use the certificate in the Secret
# example-connection.
apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata:
  name: example
spec:
  replicas: 3
  storage:
    size: 4Gi
  server:
    autoCompaction: { retention: 1h }
  resources:
    requests: { cpu: 100m, memory: 256Mi }
