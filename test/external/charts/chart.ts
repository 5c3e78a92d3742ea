import { readdirSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parseAllDocuments } from "yaml";
import { KUBERNETES_MINOR } from "#/tools/kubernetes/binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { BareApiServer, type KubectlResult } from "#/test/support/kubernetes/bare-api-server.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { asSubchart } from "./as-subchart.ts";
import { withVersion } from "./with-version.ts";
import { CHART, helm, KUBE_VERSION, NAMESPACE, template } from "./helm.ts";

/**
 * `npm run verify -- chart` tests the Helm chart:
 *
 * - `helm lint` reports nothing.
 * - A real API server accepts the output of `helm template` in a server-side dry run, for the default values and for
 *   each value that changes the output.
 * - Invalid values are rejected with an error that names them.
 * - The API server accepts every example.
 * - The admission policies return the expected messages.
 *
 * KVORUM_KUBERNETES selects the version of the API server.
 */
const EXAMPLES = join(CHART, "examples");
const WATCHED_NAMESPACES = ["team-a", "team-b"];
const HAS_POLICIES = KUBERNETES_MINOR !== "1.29";
const MONITORING_KINDS = "--api-versions=monitoring.coreos.com/v1/PodMonitor,monitoring.coreos.com/v1/PrometheusRule";
const ALL_NAMESPACES =
  /^(?![^]*(--watch-namespaces|watched\.))[^]*kind: ClusterRoleBinding\nmetadata:\n  name: (?!.*-nodes-)/;

/** Valid values, each with a pattern that the rendered manifests must match. */
const VALID_VALUES: readonly (readonly [title: string, values: readonly string[], expected: RegExp])[] = [
  [
    "the default values",
    [],
    /^(?![^]*kind: ClusterRoleBinding\nmetadata:\n  name: (?!.*-nodes-))[^]*--watch-namespaces=default\n/,
  ],
  ["all namespaces", ["watchAllNamespaces=true"], ALL_NAMESPACES],
  ["an empty list of namespaces", ["--set-json=watchNamespaces=[]"], ALL_NAMESPACES],
  ["no admission policies", ["guardNamespaces=false"], /^(?![^]*Admission)/],
  [
    "admission policies unless they are turned off",
    ["guardNamespaces=null"],
    HAS_POLICIES ? /kind: ValidatingAdmissionPolicy\n/ : /^(?![^]*Admission)/,
  ],
  [
    "namespaces to watch",
    [`watchNamespaces={${WATCHED_NAMESPACES.join(",")}}`],
    /namespace: "team-b"[^]*--watch-namespaces=team-a,team-b/,
  ],
  ["a numeric tag", ["image.tag=20270104"], /image: localhost\/kvorum:20270104\n/],
  ["a numeric tag in a values file", ["--set-json=image.tag=20270104"], /image: localhost\/kvorum:20270104\n/],
  [
    "numbers and booleans as labels and annotations",
    ["podLabels.build=7,podAnnotations.scrape=true,nodeSelector.etcd=true", "--set-json=podAnnotations.day=20270104"],
    /build: "7"[^]*day: "20270104"\n\s+scrape: "true"[^]*etcd: "true"/,
  ],
  ["OpenShift", ["openShift=true"], /^(?![^]*runAsUser: )[^]*--assigned-user-ids=true\n/],
  ["another cluster domain", ["clusterDomain=corp.example"], /- --cluster-domain=corp.example\n/],
  [
    "a cluster domain in the environment, which a flag would override",
    ["extraEnv[0].name=KVORUM_OPERATOR_CLUSTER_DOMAIN,extraEnv[0].value=corp.example"],
    /^(?![^]*--cluster-domain)[^]*value: corp.example\n/,
  ],
  ["another user", ["podSecurityContext.runAsUser=1000660000"], /runAsGroup: 1000660000\n\s+runAsUser: 1000660000\n/],
  [
    "only an fsGroup on OpenShift",
    ["openShift=true,podSecurityContext.fsGroup=7"],
    /^(?![^]*runAsUser: )[^]*fsGroup: 7\n/,
  ],
  ["two operators", ["replicas=2"], /replicas: 2\n/],
  ["no leader election", ["leaderElection=false"], /type: Recreate\n/],
  ["an image by digest", [`image.digest=sha256:${"0".repeat(64)}`], /kvorum@sha256:0{64}/],
  ["no CRDs", ["crds.install=false"], /^(?![^]*CustomResourceDefinition)/],
  [
    "a user-provided ServiceAccount",
    ["serviceAccount.create=false,serviceAccount.name=mine"],
    /serviceAccountName: mine\n/,
  ],
  [
    "an aggregated role that lets editors write EtcdUsers",
    ["rbac.aggregate=true"],
    /aggregate-to-edit[^[]*\[kvorum.io\]\n.*etcdusers/,
  ],
  ["access to nodes by default", ["rbac.readNodes=null"], /resources: \[nodes\]/],
  ["no access to nodes", ["rbac.readNodes=false"], /^(?![^]*resources: \[nodes\])/],
  ["no ClusterRole for a user who may create none", ["rbac.aggregate=false"], /^(?![^]*kind: ClusterRole)/],
  ["access to nodes as the only ClusterRole", ["rbac.aggregate=false,rbac.readNodes=true"], /resources: \[nodes\]/],
  ["no roles", ["rbac.create=false"], /^(?![^]*kind: (Cluster)?Role\n)/],
  ["cert-manager", ["certManager.enabled=true"], /resources: \[certificates\]/],
  ["no alerts without the Prometheus Operator", [], /^(?![^]*monitoring.coreos.com)/],
  ["alerts with the Prometheus Operator", [MONITORING_KINDS], /kind: PodMonitor\n[^]*kind: PrometheusRule\n/],
  [
    "no alerts if they are turned off",
    [MONITORING_KINDS, "podMonitor.enabled=false,prometheusRule.enabled=false"],
    /^(?![^]*monitoring.coreos.com)/,
  ],
  ["alerts", ["prometheusRule.enabled=true"], /EtcdCluster \{\{ \$labels.cluster \}\} expires/],
  [
    "alerts with a label and runbook links, and one alert disabled",
    [
      "prometheusRule.enabled=true,prometheusRule.disabled={KvorumSlowSyncs},prometheusRule.alertLabels.team=storage",
      "prometheusRule.docsUrl=https://example.com/manual/",
    ],
    /^(?![^]*KvorumSlowSyncs)[^]*runbook_url: https:..example.com.manual.runbooks.quorum-lost.md#noleader\n[^]*team: storage\n/,
  ],
  ["a dashboard", ["grafanaDashboard.enabled=true"], /grafana_dashboard: "1"\n[^]*"uid": "kvorum"/],
  ["a pod monitor", ["podMonitor.enabled=true,podMonitor.labels.release=prometheus"], /release: prometheus\n/],
  ["the operator's own namespace label", ["podMonitor.enabled=true"], /honorLabels: true\n---/],
  [
    "a job for each cluster, as etcd's mixin selects it",
    ["podMonitor.enabled=true"],
    /_namespace, __meta_kubernetes_pod_label_kvorum_io_cluster\]\s+separator: \/\s+targetLabel: job\s+replacement: etcd\/\$1/,
  ],
  [
    "arguments and environment",
    ["extraArgs={--resync-period=5m},extraEnv[0].name=TZ,extraEnv[0].value=UTC"],
    /- --resync-period=5m\n/,
  ],
  [
    "placement",
    ["nodeSelector.disk=ssd,priorityClassName=system-cluster-critical,tolerations[0].operator=Exists"],
    /disk: ssd\n/,
  ],
  ["a pod that leaves a dead node", ["replicas=1"], /unreachable\s+operator: Exists\s+tolerationSeconds: 15\n/],
  ["a pod that stays without leader election", ["leaderElection=false"], /^(?![^]*tolerationSeconds: 15)/],
  ["a user's toleration of all taints", ["tolerations[0].operator=Exists"], /^(?![^]*tolerationSeconds: 15)/],
  ["two replicas on separate nodes", ["replicas=2"], /topologyKey: kubernetes.io.hostname\s+weight: 100\n/],
  ["a pod that does not pin its node", ["podAnnotations.team=a"], /safe-to-evict-local-volumes: tmp\n\s+team: a\n/],
];

/** Invalid values, each with the name that the error must mention. */
const INVALID_VALUES: readonly (readonly [values: string, expectedName: string])[] = [
  ["replica=3", "replica"],
  ["replicas=-1", "replicas"],
  ["watchNamespaces=team-a", "watchNamespaces"],
  ["watchNamespaces=null", "watchNamespaces"],
  ["image.pullPolicy=Sometimes", "pullPolicy"],
  ["clusterDomain=http://corp", "clusterDomain"],
  ["logLevel=loud", "logLevel"],
  ["podMonitor.enable=true", "enable"],
  ["prometheusRule.enabled=true,prometheusRule.disabled={KvorumNoLeder}", "KvorumNoLeder"],
  ["prometheusRule.enabled=true,prometheusRule.maxBackupAgeHours=0", "maxBackupAgeHours"],
  ["--set-json=image.tag=1.10", "tag"],
  ["image.digest=latest", "digest"],
  ["podSecurityContext.runAsUser=0", "runAsUser"],
  ["commonLabels.app\\.kubernetes\\.io/name=other", "app.kubernetes.io/name"],
];

/** Returns a minimal CRD for one of the Prometheus operator's kinds that the chart uses. */
const monitoringCrd = (kind: string, singular = kind.toLowerCase(), plural = `${singular}s`): object => ({
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: `${plural}.monitoring.coreos.com` },
  spec: {
    group: "monitoring.coreos.com",
    scope: "Namespaced",
    names: { kind, plural, singular },
    versions: [
      {
        name: "v1",
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: {
            type: "object",
            properties: { spec: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
          },
        },
      },
    ],
  },
});

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  const lint = helm("lint", CHART, "--strict", KUBE_VERSION);
  verdicts.check(lint.isDone && !/\[(WARNING|ERROR)\]/.test(lint.text), `helm lint reports nothing: ${lint.text}`);
  for (const [values, expectedName] of INVALID_VALUES) {
    const { isDone, text } = template([values]);
    verdicts.check(
      !isDone && text.includes(expectedName),
      `${values} is refused by name${isDone ? ": it is not" : ""}`,
    );
  }
  const server = await BareApiServer.start();
  try {
    await prepare(server);
    checkAccepted(server, "the CRDs", template([]), /kind: CustomResourceDefinition\n/);
    // The CRDs are the same for all values and are most of the API server's work, so these runs omit them.
    for (const [title, values, expected] of VALID_VALUES)
      checkAccepted(server, title, template(["crds.install=false", ...values]), expected);
    checkCommonMetadata(server);
    checkStoreWriters();
    checkChangedCharts(server);
    for (const name of readdirSync(EXAMPLES).filter((file) => file.endsWith(".yaml"))) {
      const { isDone, text } = dryRun(server, ["-f", join(EXAMPLES, name)]);
      verdicts.check(isDone, `the example ${name} is accepted${isDone ? "" : `: ${text}`}`);
    }
    checkInstallation(server);
    if (HAS_POLICIES) await checkPolicies(server);
    if (HAS_POLICIES) await checkClusterGuard(server);
  } finally {
    await server.stop();
  }
});

/** Creates the namespaces, the chart's CRDs, and three CRDs of the Prometheus operator, which some clusters have. */
async function prepare(server: BareApiServer): Promise<void> {
  for (const namespace of [NAMESPACE, ...WATCHED_NAMESPACES]) server.kubectl(["create", "namespace", namespace]);
  const prometheus = monitoringCrd("Prometheus", "prometheus", "prometheuses");
  for (const crd of [monitoringCrd("PodMonitor"), monitoringCrd("PrometheusRule"), prometheus])
    server.kubectl(["apply", "-f", "-"], JSON.stringify(crd));
  const { isDone, text } = server.kubectl(["apply", "-f", join(repositoryRoot, "crds")]);
  verdicts.check(isDone, `the CRDs are installed${isDone ? "" : `: ${text}`}`);
  const wait = ["wait", "--for=condition=Established", "crd", "--all", "--timeout=20s"];
  await waitUntil("the kinds are served", () => server.kubectl(wait).isDone || undefined);
  await waitUntil(
    "kubectl can list the kinds",
    () => server.kubectl(["get", "etcd,podmonitors.monitoring.coreos.com"]).isDone || undefined,
  );
}

function checkAccepted(server: BareApiServer, title: string, rendered: KubectlResult, expected: RegExp): void {
  if (!rendered.isDone) return void verdicts.check(false, `${title}: ${rendered.text}`);
  const { isDone, text } = dryRun(server, ["-f", "-"], rendered.text);
  verdicts.check(isDone, `${title}: the API server accepts it${isDone ? "" : `: ${text}`}`);
  verdicts.check(expected.test(rendered.text), `${title}: the output contains the expected text`);
}

/** Checks that every object of the chart, and the operator's pod, has the common labels and annotations. */
function checkCommonMetadata(server: BareApiServer): void {
  const rendered = template([
    "commonLabels.team=a,commonAnnotations.owner=$(b),podLabels.team=a,serviceAccount.annotations.role=c",
    "podMonitor.enabled=true,prometheusRule.enabled=true,grafanaDashboard.enabled=true",
  ]);
  checkAccepted(server, "common metadata", rendered, /--own-labels=.*team.*\n.*--own-annotations=.*\$\$\(b\)/);
  const objects = parseAllDocuments(rendered.text).flatMap((document) => document.toJS() ?? []);
  const lacking = objects
    .flatMap(({ metadata, spec }) => [metadata, ...(spec?.template ? [spec.template.metadata] : [])])
    .filter(({ labels, annotations }) => labels?.team !== "a" || annotations?.owner !== "$(b)");
  verdicts.check(
    objects.length > 10 && lacking.length === 0,
    `every object has the common metadata: ${JSON.stringify(lacking)}`,
  );
}

/** The right to write a store is the right to read the clusters' data, so no role may hide that. */
function checkStoreWriters(): void {
  const roles = parseAllDocuments(template(["crds.install=false"]).text).flatMap((document) => document.toJS() ?? []);
  const writers = roles.filter((role) => allows(role, "etcdbackupstores", ["create", "update", "patch"]));
  verdicts.check(
    writers.length > 0 && writers.every((role) => allows(role, "secrets", ["get"])),
    "every role that writes stores also reads Secrets",
  );
}

function allows({ rules = [] }, resource: string, wanted: readonly string[]): boolean {
  return rules.some(
    ({ resources, verbs }) =>
      [resource, "*"].some((name) => resources.includes(name)) && [...wanted, "*"].some((verb) => verbs.includes(verb)),
  );
}

function checkChangedCharts(server: BareApiServer): void {
  checkAccepted(server, "a conditional subchart", asSubchart(true), /kind: Deployment\n/);
  const disabled = asSubchart(false);
  verdicts.check(disabled.isDone && !disabled.text.includes("kind:"), "a disabled subchart renders nothing");
  checkAccepted(server, "a version from Flux", withVersion("0.1.0+abc123"), /helm.sh\/chart: kvorum-0.1.0_abc123\n/);
  checkAccepted(
    server,
    "a long version",
    withVersion(`0.1.0+${"a".repeat(49)}.${"b".repeat(20)}`),
    /chart: \S*_a{49}\n/,
  );
}

/** Checks the messages that the admission policies return for watched and unwatched namespaces. */
async function checkPolicies(server: BareApiServer): Promise<void> {
  const [watched = "", other = ""] = WATCHED_NAMESPACES;
  server.kubectl(
    ["apply", "--server-side", "--force-conflicts", "-f", "-"],
    template([`watchNamespaces={${watched}}`]).text,
  );
  checkPolicyDefaults(server, template([`watchNamespaces={${watched}}`, "crds.install=false"]).text);
  const create = (namespace: string) =>
    dryRun(server, [`--namespace=${namespace}`, "-f", join(EXAMPLES, "cluster.yaml")]);
  const remove = (namespace: string) => server.kubectl(["delete", "namespace", namespace, "--dry-run=server"]);
  await waitUntil("the policies are enforced", () => !remove(watched).isDone || undefined);
  const warning = `does not watch namespace ${other}: add it to watchNamespaces of Helm release kvorum`;
  const { isDone, text } = create(other);
  verdicts.check(isDone && text.includes(warning), "a cluster in another namespace is accepted with a warning");
  verdicts.check(!create(watched).text.includes("Warning"), "a cluster in a watched namespace gets no warning");
  verdicts.check(
    remove(watched).text.includes("remove it from watchNamespaces"),
    "a watched namespace cannot be deleted",
  );
  verdicts.check(remove(other).isDone, "an unwatched namespace can be deleted");
}

/** A default that the API server adds to an atomic field looks like drift to a tool that applies on the server side. */
function checkPolicyDefaults(server: BareApiServer, rendered: string): void {
  const objects = parseAllDocuments(rendered).flatMap((document) => document.toJS() ?? []);
  for (const { kind, metadata, spec } of objects.filter((object) => object.kind.startsWith("ValidatingAdmission"))) {
    const stored = JSON.parse(server.kubectl(["get", kind, metadata.name, "-o=json"]).text).spec;
    const isSame = isDeepStrictEqual(stored, spec);
    verdicts.check(
      isSame,
      `${kind} ${metadata.name} is stored as written${isSame ? "" : `: ${JSON.stringify(stored)}`}`,
    );
  }
}

/** Checks that a namespace cannot be deleted while it has a cluster, if the operator watches all namespaces. */
async function checkClusterGuard(server: BareApiServer): Promise<void> {
  const [empty = "", used = ""] = WATCHED_NAMESPACES;
  server.kubectl(["delete", "validatingadmissionpolicies,validatingadmissionpolicybindings", "--all"]);
  const { text } = template(["crds.install=false,watchAllNamespaces=true"]);
  server.kubectl(["apply", "--server-side", "--force-conflicts", "-f", "-"], text);
  const remove = (namespace: string) => server.kubectl(["delete", "namespace", namespace, "--dry-run=server"]);
  const cluster = [`--namespace=${used}`, "-f", join(EXAMPLES, "cluster.yaml")];
  server.kubectl(["create", ...cluster]);
  const isGuarded = () => remove(used).text.includes("the data of EtcdCluster example") && remove(empty).isDone;
  const outcome = await waitUntil("the policy is enforced", () => isGuarded() || undefined).catch(() => false);
  verdicts.check(outcome, `only the namespace with a cluster cannot be deleted: ${remove(used).text}`);
  server.kubectl(["delete", ...cluster]);
  await waitUntil("the namespace can be deleted after its cluster", () => remove(used).isDone || undefined);
}

/** Checks what the chart learns from the API server, and its notes. */
function checkInstallation(server: BareApiServer): void {
  const spec = {
    podMonitorSelector: { matchLabels: { release: "scraped" } },
    ruleSelector: { matchLabels: { release: "evaluated" } },
  };
  for (const [name, content] of Object.entries({ selective: spec, other: { ruleSelector: {} } })) {
    const prometheus = {
      apiVersion: "monitoring.coreos.com/v1",
      kind: "Prometheus",
      metadata: { name },
      spec: content,
    };
    server.kubectl(["apply", "-f", "-"], JSON.stringify(prometheus));
  }
  const flags = [`--kubeconfig=${server.kubeconfig}`, `--namespace=${NAMESPACE}`, "--dry-run=server"];
  const install = (values = "") => helm("install", "kvorum", CHART, ...flags, `--set=crds.install=false${values}`).text;
  const text = install();
  const isSelected = /kind: PodMonitor\n[^]*release: scraped\n[^]*kind: PrometheusRule\n[^]*release: evaluated\n/;
  verdicts.check(
    isSelected.test(text),
    `the alerts get the labels that Prometheus selects: ${text.split("\n", 1).join()}`,
  );
  const isWarned = install(",prometheusRule.enabled=false").includes("alerts are off");
  verdicts.check(isWarned && !text.includes("alerts are off"), "the notes say when alerts are off");
  const sharing = "a namespace of its own";
  verdicts.check(
    install(`,watchNamespaces={${NAMESPACE}}`).includes(sharing) && !text.includes(sharing),
    "the notes say when the operator shares its namespace",
  );
  verdicts.check(
    text.includes("cannot refuse the deletion of a namespace") !== HAS_POLICIES,
    "the notes say when namespaces have no guard",
  );
}

function dryRun(server: BareApiServer, args: readonly string[], input?: string): KubectlResult {
  return server.kubectl(["apply", "--server-side", "--dry-run=server", "--validate=strict", ...args], input);
}
