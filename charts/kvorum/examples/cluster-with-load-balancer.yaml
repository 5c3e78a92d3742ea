# A cluster that clients outside of this Kubernetes reach at an address of its own, and only with a certificate of it.
apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata:
  name: public
spec:
  replicas: 3
  storage:
    size: 1Gi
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
