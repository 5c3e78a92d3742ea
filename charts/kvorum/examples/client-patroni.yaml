# The etcd settings of Patroni, for the cluster in cluster-with-tls.yaml. Mount the Secret secure-connection at
# /etc/etcd. Patroni uses the JSON gateway, which does not identify users by certificate, so leave spec.auth disabled
# for this configuration.
apiVersion: v1
kind: ConfigMap
metadata:
  name: patroni
data:
  patroni.yml: |
    etcd3:
      url: https://secure-client:2379
      cacert: /etc/etcd/ca.crt
      cert: /etc/etcd/tls.crt
      key: /etc/etcd/tls.key
    # Patroni derives its timeouts and TCP keepalives from these values, which are its defaults. It divides retry_timeout
    # among the members, and tries the next one if a member is dead. A shorter one may not outlast an election.
    bootstrap:
      dcs: { ttl: 30, loop_wait: 10, retry_timeout: 10 }
