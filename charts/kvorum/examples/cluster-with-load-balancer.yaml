# A cluster behind a load balancer, for clients outside Kubernetes. Clients need a certificate from the cluster's CA.
apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata:
  name: public
spec:
  replicas: 3
  storage:
    size: 4Gi
  server:
    autoCompaction: { retention: 1h }
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  tls:
    mode: Required
    names: [etcd.example.com]
  service:
    type: LoadBalancer
    annotations:
      external-dns.alpha.kubernetes.io/hostname: etcd.example.com
    loadBalancerSourceRanges: [192.0.2.0/24]
