# Namespaces whose clusters are looked after. Empty: all of them, with a ClusterRole. Otherwise a Role in each.
watchNamespaces: []

# One image for the operator, the members and the Jobs of backups.
image:
  repository: ghcr.io/kvorum/kvorum
  # The chart's appVersion when empty.
  tag: ""
  # sha256:… wins over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Operators; one acts, the others stand by.
replicas: 1
leaderElection: true

crds:
  # Install and upgrade the CustomResourceDefinitions with the chart; they stay when it is uninstalled, and all clusters with them.
  install: true

logLevel: info
# Objects of one kind that are handled at the same time.
concurrency: 4
# More of `kvorum-operator run --help`, such as --resync-period=5m.
extraArgs: []
extraEnv: []

serviceAccount:
  create: true
  # The release's name when empty.
  name: ""
  annotations: {}

# Lets every role that aggregates to view, edit and admin see or change Kvorum's kinds.
rbac:
  create: true
  aggregate: true

resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 512Mi

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""

podMonitor:
  # Needs the CustomResourceDefinitions of the Prometheus operator.
  enabled: false
  labels: {}
  interval: 30s
