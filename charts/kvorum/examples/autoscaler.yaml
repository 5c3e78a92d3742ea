# Keeps the cluster "example" between two sizes. Change both numbers together: more members make writes slower, so do not scale by load.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: example
spec:
  scaleTargetRef: { apiVersion: kvorum.io/v1alpha1, kind: EtcdCluster, name: example }
  minReplicas: 3
  maxReplicas: 3
