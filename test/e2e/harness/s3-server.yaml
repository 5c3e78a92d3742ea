# An S3 server in a pod, with one bucket in a folder that goes with it, and the store that points to it.
apiVersion: v1
kind: Secret
metadata:
  name: s3-credentials
stringData:
  accessKeyId: demo
  secretAccessKey: demo-secret
---
apiVersion: v1
kind: Service
metadata:
  name: s3
spec:
  selector:
    app: s3
  ports:
    - port: 7070
---
apiVersion: v1
kind: Pod
metadata:
  name: s3
  labels:
    app: s3
spec:
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    fsGroup: 65532
    seccompProfile:
      type: RuntimeDefault
  initContainers:
    - name: bucket
      image: HELPER-IMAGE
      imagePullPolicy: Never
      command: [node, --eval, 'fs.mkdirSync("/data/backups", { recursive: true })']
      volumeMounts:
        - name: data
          mountPath: /data
      securityContext: &restricted
        allowPrivilegeEscalation: false
        capabilities:
          drop: [ALL]
  containers:
    - name: s3
      image: S3-IMAGE
      imagePullPolicy: Never
      args: [--access=demo, --secret=demo-secret, --port=:7070, posix, /data]
      ports:
        - containerPort: 7070
      readinessProbe:
        tcpSocket:
          port: 7070
        periodSeconds: 1
      volumeMounts:
        - name: data
          mountPath: /data
      securityContext: *restricted
  volumes:
    - name: data
      emptyDir: {}
---
apiVersion: kvorum.io/v1alpha1
kind: EtcdBackupStore
metadata:
  name: s3
spec:
  s3:
    bucket: backups
    endpoint: http://s3:7070
    forcePathStyle: true
    credentialsSecretRef:
      name: s3-credentials
