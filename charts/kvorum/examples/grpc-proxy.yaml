# gRPC proxies for the cluster "example", which scale with the watchers. Clients keep their certificates from the cluster's CA.
# Create the Secret example-proxy-tls with a server certificate for example-proxy.NAMESPACE.svc, and set the image.
# The EtcdUser gets its Secret once the cluster has spec.auth.enabled, whether true or false.
apiVersion: kvorum.io/v1alpha1
kind: EtcdUser
metadata:
  name: example-proxy
spec:
  clusterRef: { name: example }
  # The proxy needs a certificate that names no user.
  login: Password
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: example-proxy
spec:
  selector:
    matchLabels: { app: example-proxy }
  template:
    metadata:
      labels: { app: example-proxy }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: proxy
          image: registry.example.com/kvorum:0.1.0
          command:
            - etcd
            - grpc-proxy
            - start
            - --listen-addr=0.0.0.0:2379
            - --cert-file=/etc/proxy/tls.crt
            - --key-file=/etc/proxy/tls.key
            - --trusted-ca-file=/etc/etcd/ca.crt
            - --endpoints=$(ENDPOINTS)
            - --dial-keepalive-time=10s
            - --dial-keepalive-timeout=5s
            - --cacert=/etc/etcd/ca.crt
            - --cert=/etc/etcd/tls.crt
            - --key=/etc/etcd/tls.key
          env:
            - name: ENDPOINTS
              valueFrom: { secretKeyRef: { name: example-proxy, key: endpoints } }
          readinessProbe:
            tcpSocket: { port: 2379 }
          resources:
            requests: { cpu: 100m, memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: cluster, mountPath: /etc/etcd, readOnly: true }
            - { name: server, mountPath: /etc/proxy, readOnly: true }
      volumes:
        - name: cluster
          secret: { secretName: example-proxy }
        - name: server
          secret: { secretName: example-proxy-tls }
---
apiVersion: v1
kind: Service
metadata:
  name: example-proxy
spec:
  selector: { app: example-proxy }
  ports: [{ name: client, port: 2379 }]
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: example-proxy
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: example-proxy }
  minReplicas: 2
  maxReplicas: 10
  metrics:
    - type: Resource
      resource: { name: cpu, target: { type: AverageValue, averageValue: 600m } }
