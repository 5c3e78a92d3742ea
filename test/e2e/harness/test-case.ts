import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import type { ClientTls } from "#/server/client/client-tls.ts";
import { kubectl, kubectlWithInput, loadS3Gateway } from "#/tools/kubernetes/cluster.ts";
import { s3ServerManifests } from "./s3-server.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { Observer, type Finding, type InvariantOptions } from "../observer/observer.ts";
import { clientCertificate } from "./client-certificate.ts";
import { ClusterUnderTest } from "./cluster-under-test.ts";
import type { KubeReader } from "./kube-reader.ts";
import { NamespaceObjects } from "./namespace-objects.ts";
import type { OperatorDeployment } from "./operator-deployment.ts";

const CREATE_TIMEOUT_MS = 120_000;
const DEFAULT_WRITES_PER_SECOND = 40;

/** The environment shared by all scenarios of a run. */
export interface TestEnvironment {
  readonly reader: KubeReader;
  readonly operator: OperatorDeployment;
  readonly image: string;
  /** Whether clusters run without TLS and authentication unless the scenario configures them. */
  readonly isPlain: boolean;
}

/** One run of one scenario, in its own namespace. */
export class TestCase {
  readonly namespace: string;
  readonly objects: NamespaceObjects;
  readonly operator: OperatorDeployment;
  readonly #environment: TestEnvironment;
  readonly #observers = new Map<ClusterUnderTest, Observer>();
  readonly #verdicts: Verdicts;

  constructor(environment: TestEnvironment, namespace: string, verdicts: Verdicts) {
    this.namespace = namespace;
    this.#verdicts = verdicts;
    this.#environment = environment;
    this.operator = environment.operator;
    this.objects = new NamespaceObjects(environment.reader, namespace);
  }

  /** Returns a test case for a second namespace, which shares this one's checks. */
  inNamespace(namespace: string): TestCase {
    return new TestCase(this.#environment, namespace, this.#verdicts);
  }

  /** The image of the code under test. */
  get image(): string {
    return this.#environment.image;
  }

  /** Whether the run uses `--plain`, which makes clusters default to plaintext connections without authentication. */
  get isPlain(): boolean {
    return this.#environment.isPlain;
  }

  check(isPassed: boolean, message: string): boolean {
    return this.#verdicts.check(isPassed, `  ${message}`);
  }

  checkFigure(isMet: boolean, message: string): void {
    this.#verdicts.checkFigure(isMet, `  ${message}`);
  }

  report(message: string): void {
    this.#verdicts.report(`  ${message}`);
  }

  /** Runs kubectl in the scenario's namespace, as a user would. */
  kubectl(...args: readonly string[]): Promise<string> {
    return kubectl(`--namespace=${this.namespace}`, ...args);
  }

  /**
   * Runs a kubectl command that is expected to fail, and returns its error output. Returns undefined if it succeeds.
   */
  async refusal(...args: readonly string[]): Promise<string | undefined> {
    return this.kubectl(...args).then(
      () => undefined,
      (error: unknown) => String((error as { readonly stderr?: string }).stderr ?? error),
    );
  }

  async apply(manifest: string | object): Promise<void> {
    const text = typeof manifest === "string" ? manifest : JSON.stringify(manifest);
    await kubectlWithInput(text, `--namespace=${this.namespace}`, "apply", "-f", "-");
  }

  /** Applies one of Kvorum's custom resources. */
  async applyKvorum(kind: string, name: string, spec: object): Promise<void> {
    const fullSpec = kind === "EtcdCluster" ? await this.withSecurityDefaults(name, spec) : spec;
    await this.apply({ apiVersion: "kvorum.io/v1alpha1", kind, metadata: { name }, spec: fullSpec });
  }

  /**
   * Adds this run's security defaults to a cluster spec, unless the spec configures TLS itself. With `--plain`, TLS is
   * disabled. Otherwise the cluster uses TLS and authentication, and this method creates an EtcdUser so that the
   * observer can use the connection Secret.
   */
  async withSecurityDefaults(cluster: string, spec: object): Promise<object> {
    if ("tls" in spec) return spec;
    if (this.isPlain) return { tls: { mode: "Disabled" }, ...spec };
    const user = { clusterRef: { name: cluster }, name: `client of ${cluster}`, roles: ["root"] };
    await this.applyKvorum("EtcdUser", `${cluster}-observer`, user);
    const consent = this.operator.isEarlierRelease ? {} : { connectionUser: { roles: user.roles } };
    return { auth: { enabled: true }, ...consent, ...spec };
  }

  /** Deletes any namespace left by an earlier run, and creates a new one with the restricted Pod Security profile. */
  async open(): Promise<void> {
    await this.#deleteNamespace();
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: this.namespace, labels } };
    await kubectlWithInput(JSON.stringify(namespace), "create", "-f", "-");
    await waitUntil(
      "the namespace admits pods",
      () => this.kubectl("get", "serviceaccount", "default", "--output=name"),
      { timeoutMs: CREATE_TIMEOUT_MS },
    );
  }

  /**
   * Applies an EtcdCluster and starts an observer, which writes to the cluster and polls it in the background. The
   * observer runs until the cluster's invariants are checked or the test case is closed.
   */
  async createCluster(
    name: string,
    spec: EtcdClusterSpecInput,
    { writesPerSecond = DEFAULT_WRITES_PER_SECOND }: { readonly writesPerSecond?: number } = {},
  ): Promise<ClusterUnderTest> {
    const defaults = { storage: { size: "1Gi" }, image: { pullPolicy: "Never" } } as const;
    await this.applyKvorum("EtcdCluster", name, { ...defaults, ...spec });
    return this.observe(name, writesPerSecond);
  }

  /** Starts observing a cluster that is created by other means, such as a restore. */
  observe(name: string, writesPerSecond: number): ClusterUnderTest {
    const observer = new Observer({ objects: this.objects, cluster: name, writesPerSecond });
    observer.start();
    const cluster = new ClusterUnderTest(this, name, observer);
    this.#observers.set(cluster, observer);
    return cluster;
  }

  /** Returns client TLS settings from a certificate Secret. `serverName` allows connecting to members by IP address. */
  async certificate(secret: string, serverName: string): Promise<ClientTls> {
    const found = await this.objects.secret(secret);
    if (!found) throw new Error(`there is no Secret ${secret}`);
    return clientCertificate(found, serverName);
  }

  /** Starts an S3 server in a pod, and creates the EtcdBackupStore `s3` that points to it. */
  async startS3(): Promise<void> {
    const image = await loadS3Gateway();
    await this.apply(s3ServerManifests({ image, helper: this.#environment.image }));
    await this.kubectl("wait", "--for=condition=Ready", "pod/s3", "--timeout=90s");
  }

  /** Stops observing a cluster and checks its invariants, without waiting for the end of the scenario. */
  async checkInvariants(cluster: ClusterUnderTest, options: InvariantOptions = {}): Promise<void> {
    const observer = this.#observers.get(cluster);
    this.#observers.delete(cluster);
    const findings: readonly Finding[] = (await observer?.finish(options)) ?? [];
    for (const { isSatisfied, message, isTimed } of findings) {
      if (isTimed === true) this.checkFigure(isSatisfied, message);
      else this.check(isSatisfied, message);
    }
  }

  /** Checks the invariants of all clusters that are still being observed. */
  async checkAllInvariants(): Promise<void> {
    for (const cluster of this.#observers.keys()) await this.checkInvariants(cluster);
  }

  /** Stops the remaining observers. */
  async close(): Promise<void> {
    const observers = [...this.#observers.values()];
    this.#observers.clear();
    await Promise.all(observers.map((observer) => observer.stop()));
  }

  /** Deletes the namespace and its contents. */
  async remove(): Promise<void> {
    const startMs = performance.now();
    const error = await this.#deleteNamespace().catch((reason: unknown) => reason);
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    this.check(error === undefined, `the namespace and its contents are deleted (${seconds} s)`);
  }

  async #deleteNamespace(): Promise<void> {
    await kubectl("delete", "namespace", this.namespace, "--ignore-not-found", "--timeout=100s");
  }
}
