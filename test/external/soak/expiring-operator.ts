import { OPERATOR_NODE_FLAGS } from "#/tools/build/launcher.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { PROVIDED_SECRETS, providedTlsSecret } from "#/test/support/operator/provided-secrets.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { SimulatedKubernetes } from "#/test/integration/operator/operator-idle/simulated-kubernetes.ts";
import { isUnexpired, type ShortLivedCredentials } from "./short-lived-credentials.ts";

const { members, operator } = PROVIDED_SECRETS;

/**
 * A real operator process with one cluster of simulated members. The API server refuses an expired token, and the
 * members refuse an expired certificate. The certificates are user-provided, because the operator's own last a year.
 */
export class ExpiringOperator {
  readonly #simulated = new SimulatedKubernetes();
  readonly #credentials: ShortLivedCredentials;
  #replicas = 3;

  constructor(credentials: ShortLivedCredentials) {
    this.#credentials = credentials;
  }

  async start(): Promise<void> {
    const simulated = this.#simulated;
    atEnd(() => simulated[Symbol.asyncDispose]());
    simulated.kube.fail(({ headers }) =>
      isUnexpired(headers.authorization) ? undefined : { kind: "status", code: 401 },
    );
    const spec = { replicas: this.#replicas, tls: { secrets: { members, operator } } };
    simulated.objects.create("clusters", etcdCluster(spec));
    const accountFolder = this.#credentials.folderOf("client");
    await simulated.start({ built: "source", nodeFlags: OPERATOR_NODE_FLAGS, accountFolder });
    await this.#settled();
  }

  /** Replaces the certificates in the user's Secrets. */
  async renew(expiresMs: number): Promise<void> {
    const { objects } = this.#simulated;
    for (const { name } of [members, operator]) {
      const secret = await providedTlsSecret({ name, namespace: "ns" }, this.#credentials.ca, {
        notAfter: new Date(expiresMs),
      });
      if (objects.find("secrets", name)) objects.patch("secrets", name, { data: secret.data });
      else objects.create("secrets", secret);
    }
  }

  /** Scales the cluster, which takes new watches, writes to the API server, and calls to both ports of the members. */
  async work(): Promise<void> {
    this.#simulated.dropRecords();
    this.#simulated.kube.endWatches();
    this.#replicas = this.#replicas === 3 ? 4 : 3;
    this.#simulated.objects.patch("clusters", "x", { spec: { replicas: this.#replicas } });
    await this.#settled();
  }

  async #settled(): Promise<void> {
    const check = (): true => {
      if (this.#simulated.isBootstrapped) return true;
      throw new Error(`its status is ${JSON.stringify(this.#simulated.objects.get("clusters", "x")["status"])}`);
    };
    await waitUntil(`the operator's cluster has ${String(this.#replicas)} members`, check, {
      timeoutMs: 120_000,
      everyMs: 200,
    });
  }
}
