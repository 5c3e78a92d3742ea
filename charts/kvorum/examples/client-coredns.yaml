# A DNS server for example.org that reads its records from the cluster in cluster-with-tls.yaml. To add www.example.org:
#   etcdctl put /skydns/org/example/www '{"host":"192.0.2.7"}'
# The etcd plugin has no settings for timeouts. It always sends keepalives, and fails a lookup after five seconds.
apiVersion: v1
kind: ConfigMap
metadata:
  name: names
data:
  Corefile: |
    . {
        errors
        etcd example.org {
            path /skydns
            endpoint {$ETCD_ENDPOINTS}
            tls /etc/etcd/tls.crt /etc/etcd/tls.key /etc/etcd/ca.crt
        }
    }
---
apiVersion: v1
kind: Pod
metadata:
  name: names
spec:
  containers:
    - name: coredns
      image: registry.k8s.io/coredns/coredns:v1.12.4
      command: [/coredns, -conf, /etc/coredns/Corefile]
      env:
        - name: ETCD_ENDPOINTS
          valueFrom: { secretKeyRef: { name: secure-connection, key: endpoints } }
      volumeMounts:
        - { name: connection, mountPath: /etc/etcd, readOnly: true }
        - { name: config, mountPath: /etc/coredns, readOnly: true }
  volumes:
    - name: connection
      secret: { secretName: secure-connection }
    - name: config
      configMap: { name: names }
