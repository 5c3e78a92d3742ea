import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ControlPlaneProgram } from "./control-plane-program.ts";
import type { KubeApi } from "./kube-api.ts";

const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
/** A new process waits until the Lease of the previous one has expired, which takes 15 s. */
const RENEWAL_TIMEOUT_MS = 90_000;
const POLL_EVERY_MS = 250;

interface Lease {
  readonly spec: { readonly holderIdentity?: string; readonly renewTime?: string };
}

/** A controller that holds the Lease with its name. Each of its processes has another identity. */
export class ElectedController {
  readonly #api: KubeApi;
  readonly #program: ControlPlaneProgram;
  #holder: string | undefined;

  constructor(api: KubeApi, program: ControlPlaneProgram) {
    this.#api = api;
    this.#program = program;
  }

  get name(): string {
    return this.#program.name;
  }

  /** Waits until the controller leads. If it has exited, this method first restarts it, as a kubelet would. */
  async lead(): Promise<void> {
    if (!this.#program.isRunning) this.#program.start();
    this.#holder = await this.#nextRenewal();
    if (this.#holder === undefined) throw new Error(`${this.name} exited before it became the leader`);
  }

  /** Waits for the next renewal or for the controller's exit. Returns whether it has led since the last `lead`. */
  async hasKeptLeadership(): Promise<boolean> {
    return (await this.#nextRenewal()) === this.#holder;
  }

  /** Returns the holder of a renewal that began after this call, or undefined if the controller has exited. */
  async #nextRenewal(): Promise<string | undefined> {
    const sinceMs = Date.now();
    const { holder } = await waitUntil(
      `${this.name} renews its Lease`,
      async () => {
        if (!this.#program.isRunning) return { holder: undefined };
        const { spec } = await this.#api.call<Lease>("GET", `${LEASES}/${this.name}`);
        return Date.parse(spec.renewTime ?? "") > sinceMs ? { holder: spec.holderIdentity } : undefined;
      },
      { timeoutMs: RENEWAL_TIMEOUT_MS, everyMs: POLL_EVERY_MS },
    );
    return holder;
  }
}
