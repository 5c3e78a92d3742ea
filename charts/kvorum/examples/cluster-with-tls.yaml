# A cluster that requires client certificates, and a client pod. The pod starts once the connection Secret exists.
apiVersion: kvorum.io/v1alpha1
kind: EtcdCluster
metadata:
  name: secure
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
---
apiVersion: v1
kind: Pod
metadata:
  name: secure-client
spec:
  restartPolicy: OnFailure
  containers:
    - name: etcdctl
      image: quay.io/coreos/etcd:v3.6.18
      command: [etcdctl, endpoint, health]
      env:
        - name: ETCDCTL_ENDPOINTS
          valueFrom: { secretKeyRef: { name: secure-connection, key: endpoints } }
        - { name: ETCDCTL_CACERT, value: /etc/etcd/ca.crt }
        - { name: ETCDCTL_CERT, value: /etc/etcd/tls.crt }
        - { name: ETCDCTL_KEY, value: /etc/etcd/tls.key }
      volumeMounts:
        - { name: connection, mountPath: /etc/etcd, readOnly: true }
  volumes:
    - name: connection
      secret: { secretName: secure-connection }
