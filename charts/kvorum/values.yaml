# Namespaces whose clusters are looked after. They have to exist. The operator gets a Role in each, which opens all its Secrets.
# An empty list, [], means all namespaces, like watchAllNamespaces.
watchNamespaces: [default]
# All namespaces instead, with a ClusterRole: the operator can then read every Secret of the Kubernetes cluster.
watchAllNamespaces: false
# With watchNamespaces: refuse an upgrade that would leave a cluster in another namespace alone. On Kubernetes 1.30 and newer also warn
# whoever applies an object of Kvorum there, and refuse to delete a namespace of the list. Turn it off where there are several operators.
guardNamespaces: true

# The DNS domain of this Kubernetes cluster. The members' certificates name it.
clusterDomain: cluster.local

# Leave the user and group ids of all pods to OpenShift. helm install detects it; helm template has to be told.
openShift: false

# One image for the operator, the members and the Jobs of backups.
image:
  # The chart of a release names that release's image. With the chart of a checkout, name one that you have built.
  repository: localhost/kvorum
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

certManager:
  # Allows spec.tls.issuerRef. Anybody who may write an EtcdCluster can then ask any ClusterIssuer for a CA certificate.
  enabled: false

podMonitor:
  # Needs the CustomResourceDefinitions of the Prometheus operator. Prometheus reaches members from the namespace monitoring, from those
  # labelled kvorum.io/monitoring=true, or as spec.access.metrics says.
  enabled: false
  labels: {}
  interval: 30s

prometheusRule:
  # An alert for certificates that were not renewed. Needs the Prometheus operator, too.
  enabled: false
  labels: {}
