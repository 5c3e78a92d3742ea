# The chart accepts and ignores the value `enabled`, so that a parent chart can use it as a dependency's condition.

# Namespaces that the operator watches. They must exist. The operator gets a Role in each, with access to all Secrets
# there. An empty list, [], watches all namespaces, like watchAllNamespaces.
watchNamespaces: [default]
# Watch all namespaces. The operator then gets a ClusterRole and can read every Secret in the Kubernetes cluster.
watchAllNamespaces: false
# Reject a helm upgrade that would leave an EtcdCluster outside watchNamespaces. On Kubernetes 1.30 and later, also warn
# when a Kvorum object is applied in an unwatched namespace, and reject the deletion of a namespace that has an
# EtcdCluster or is in watchNamespaces. Disable this if you run several operators.
guardNamespaces: true

# The DNS domain of the Kubernetes cluster, used in the members' certificates.
clusterDomain: cluster.local

# Let OpenShift assign the user and group IDs of all pods. helm install detects OpenShift. With helm template, set this
# yourself.
openShift: false

# The image of the operator, the members and the backup Jobs.
image:
  # A released chart points to the release's image. If you install from a checkout, set an image that you have built.
  repository: localhost/kvorum
  # Defaults to the chart's appVersion.
  tag: ""
  # A digest (sha256:…) takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of operator pods. Only the elected leader reconciles.
replicas: 1
leaderElection: true

crds:
  # Install and upgrade the CRDs with the chart. Uninstalling the chart keeps the CRDs and all clusters.
  install: true

logLevel: info
# The maximum number of concurrent reconciles per kind.
concurrency: 4
# Additional flags for the operator, such as --resync-period=5m. See `kvorum-operator run --help`.
extraArgs: []
extraEnv: []

serviceAccount:
  create: true
  # Defaults to the name of the operator's Deployment.
  name: ""
  annotations: {}

rbac:
  # Create the operator's roles and role bindings.
  create: true
  # Add Kvorum's kinds to the built-in view, edit and admin ClusterRoles. The role that writes them also reads Secrets.
  aggregate: true
  # Let the operator read Nodes and PersistentVolumes, through a ClusterRole. Without it, the status says less about
  # nodes. If this is null, it is on when the release has other ClusterRoles: with aggregate, or for all namespaces.
  readNodes: null

resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 512Mi

# Labels and annotations for every object of the chart, for the operator's pods, and for its Lease and its signing key.
# The objects of an EtcdCluster get theirs from its spec.inheritedMetadata.
commonLabels: {}
commonAnnotations: {}
# The runAsUser, runAsGroup and fsGroup of the operator's pods. The user defaults to 65532, and the group to the user.
podSecurityContext: {}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
# With leader election, the pods leave a node that is not ready or unreachable after 15 s, unless you tolerate those
# taints here.
tolerations: []
# Several replicas prefer separate nodes, unless you set podAntiAffinity here.
affinity: {}
priorityClassName: ""

certManager:
  # Allow spec.tls.issuerRef. Any user who can write an EtcdCluster can then request a CA certificate from any
  # ClusterIssuer.
  enabled: false

podMonitor:
  # Create PodMonitors for the operator and the members. If this is null, it is on when Kubernetes has the Prometheus
  # Operator's CRDs. Prometheus can reach the members from the namespace monitoring and from namespaces labeled
  # kvorum.io/monitoring=true, unless spec.access.metrics lists other sources.
  enabled: null
  # Labels by which Prometheus selects them. If there are none and enabled is null, helm install and helm upgrade take
  # them from the selectors of the existing Prometheus objects. That needs rbac.create and rbac.aggregate.
  labels: {}
  interval: 30s

prometheusRule:
  # Create a PrometheusRule with the alerts in files/alerts.yaml. If this is null, it is on when Kubernetes has the
  # Prometheus Operator's CRDs. The alerts expect the labels that podMonitor sets.
  enabled: null
  # Labels by which Prometheus selects the PrometheusRule. They default as those of podMonitor do.
  labels: {}
  # Labels to add to every alert, for routing.
  alertLabels: {}
  # The names of alerts to leave out, such as KvorumBackupTooOld.
  disabled: []
  # KvorumBackupTooOld fires when a cluster's newest backup is older than this. If this is null, it follows each
  # cluster's schedules.
  maxBackupAgeHours: null
  # The address of the manual's folder, for the alerts' runbook links. A released chart points to its release.
  docsUrl: docs

grafanaDashboard:
  # Create a ConfigMap with files/dashboard.json, which Grafana's sidecar finds by the label grafana_dashboard: "1".
  enabled: false
  # Defaults to the release's namespace.
  namespace: ""
  labels: {}
  # For example, grafana_folder: Databases.
  annotations: {}
