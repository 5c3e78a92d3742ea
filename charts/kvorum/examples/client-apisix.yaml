# The etcd settings of APISIX, for the cluster in cluster-with-tls.yaml. Mount the Secret secure-connection at
# /etc/etcd. APISIX uses the JSON gateway, which does not identify users by certificate, so leave spec.auth disabled for
# this configuration.
apiVersion: v1
kind: ConfigMap
metadata:
  name: apisix
data:
  config.yaml: |
    apisix:
      ssl:
        ssl_trusted_certificate: /etc/etcd/ca.crt
    deployment:
      role: traditional
      role_traditional:
        config_provider: etcd
      etcd:
        host: ["https://secure-client:2379"]
        prefix: /apisix
        # APISIX notices a dead member only when a call or an idle watch times out. The defaults are 30, 50 and 5 seconds.
        timeout: 5
        watch_timeout: 15
        resync_delay: 1
        tls:
          cert: /etc/etcd/tls.crt
          key: /etc/etcd/tls.key
          verify: true
