# A Kubernetes API server that stores its objects in the cluster in cluster-with-tls.yaml. It connects through a gateway,
# which moves it to another member within seconds if a member's node dies. Set the gateway's image, and create the
# service account key:
#   openssl genrsa -out service-account.key 2048
#   kubectl create secret generic control-plane --from-file=service-account.key
# It compacts the history itself. With a user that is confined to a prefix, see docs/server/kube-apiserver.md#several-control-planes-on-one-cluster.
apiVersion: v1
kind: Pod
metadata:
  name: control-plane
spec:
  initContainers:
    # As a sidecar, the gateway starts before the API server and stops after it. TLS passes through it, so it has no key.
    - name: gateway
      restartPolicy: Always
      image: registry.example.com/kvorum:0.1.0
      command:
        - etcd
        - gateway
        - start
        - --listen-addr=127.0.0.1:23790
        - --endpoints-file=/etc/gateway/member-endpoints
        - --silence-timeout=2s
      resources:
        requests: { cpu: 100m, memory: 128Mi }
      securityContext:
        runAsNonRoot: true
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
        seccompProfile: { type: RuntimeDefault }
      volumeMounts:
        # Without a subPath, the kubelet updates the file when the cluster is scaled.
        - { name: members, mountPath: /etc/gateway, readOnly: true }
  containers:
    - name: kube-apiserver
      image: registry.k8s.io/kube-apiserver:v1.37.3
      command:
        - kube-apiserver
        # The operator issues the members' certificates for this address too.
        - --etcd-servers=https://127.0.0.1:23790
        - --etcd-cafile=/etc/etcd/ca.crt
        - --etcd-certfile=/etc/etcd/tls.crt
        - --etcd-keyfile=/etc/etcd/tls.key
        - --cert-dir=/tmp
        - --authorization-mode=Node,RBAC
        - --service-cluster-ip-range=10.96.0.0/16
        - --service-account-issuer=https://kubernetes.default.svc
        - --service-account-key-file=/etc/control-plane/service-account.key
        - --service-account-signing-key-file=/etc/control-plane/service-account.key
      volumeMounts:
        - { name: connection, mountPath: /etc/etcd, readOnly: true }
        - { name: keys, mountPath: /etc/control-plane, readOnly: true }
  volumes:
    - name: members
      configMap: { name: secure-connection }
    - name: connection
      secret: { secretName: secure-connection }
    - name: keys
      secret: { secretName: control-plane }
