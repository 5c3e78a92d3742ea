# A Kubernetes API server that stores its objects in the cluster in cluster-with-tls.yaml. First create its service
# account key:
#   openssl genrsa -out service-account.key 2048
#   kubectl create secret generic control-plane --from-file=service-account.key
# It compacts the history itself. With a user that is confined to a prefix, see docs/server/shared-control-planes.md.
apiVersion: v1
kind: Pod
metadata:
  name: control-plane
spec:
  containers:
    - name: kube-apiserver
      image: registry.k8s.io/kube-apiserver:v1.37.3
      command:
        - kube-apiserver
        - --etcd-servers=$(ETCD_ENDPOINTS)
        - --etcd-cafile=/etc/etcd/ca.crt
        - --etcd-certfile=/etc/etcd/tls.crt
        - --etcd-keyfile=/etc/etcd/tls.key
        - --cert-dir=/tmp
        - --authorization-mode=Node,RBAC
        - --service-cluster-ip-range=10.96.0.0/16
        - --service-account-issuer=https://kubernetes.default.svc
        - --service-account-key-file=/etc/control-plane/service-account.key
        - --service-account-signing-key-file=/etc/control-plane/service-account.key
      env:
        - name: ETCD_ENDPOINTS
          valueFrom: { secretKeyRef: { name: secure-connection, key: endpoints } }
      volumeMounts:
        - { name: connection, mountPath: /etc/etcd, readOnly: true }
        - { name: keys, mountPath: /etc/control-plane, readOnly: true }
  volumes:
    - name: connection
      secret: { secretName: secure-connection }
    - name: keys
      secret: { secretName: control-plane }
