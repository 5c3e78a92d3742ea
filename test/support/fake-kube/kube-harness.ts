import { setTimeout as sleep } from "node:timers/promises";
import type { Connection } from "#/operator/kube/connection.ts";
import type { ApiCallerOptions } from "#/operator/kube/api-caller.ts";
import { KubeClient } from "#/operator/kube/kube-client.ts";
import { ManualClock } from "../time/manual-clock.ts";
import { waitUntil } from "../time/wait-until.ts";
import { FakeKube } from "./fake-kube.ts";

/** A fake API server, a manual clock, and clients that use both. */
export class KubeHarness {
  readonly kube = new FakeKube();
  readonly clock = new ManualClock();
  readonly #clients: KubeClient[] = [];
  /** The number of requests that clients have started and that have neither completed nor failed. */
  #pendingRequests = 0;

  static async start(): Promise<KubeHarness> {
    const harness = new KubeHarness();
    await harness.kube.start();
    return harness;
  }

  get connection(): Connection {
    return {
      server: this.kube.url,
      namespace: "operator",
      credentials: async () => {
        this.#pendingRequests++;
        return { headers: {}, tls: {} };
      },
    };
  }

  /** Creates a client whose jitter always picks the longest delay. */
  client(options: Partial<ApiCallerOptions> = {}): KubeClient {
    const client = new KubeClient({
      connection: this.connection,
      clock: this.clock,
      random: () => 1,
      userAgent: "test/1",
      ...options,
      observe: (call) => {
        this.#pendingRequests--;
        options.observe?.(call);
      },
    });
    this.#clients.push(client);
    return client;
  }

  /** Advances the clock in steps until the promise settles, and returns the promise's result. There is no timeout. */
  async advanceUntilSettled<T>(promise: Promise<T>, stepMs = 50): Promise<T> {
    const state = { isSettled: false };
    const onSettled = (): void => {
      state.isSettled = true;
    };
    promise.then(onSettled, onSettled);
    // The network is real, so it needs real time between two steps of the clock.
    await sleep(5);
    while (!state.isSettled) {
      this.clock.advance(stepMs);
      await sleep(1);
    }
    return promise;
  }

  /** Waits for a condition that depends on network activity, without advancing the clock. */
  async until(description: string, condition: () => boolean): Promise<void> {
    await waitUntil(description, () => (condition() ? true : undefined), { timeoutMs: 10_000, everyMs: 1 });
  }

  /** Advances the clock until the condition holds. */
  async advanceUntil(description: string, condition: () => boolean, stepMs = 50): Promise<void> {
    await waitUntil(
      description,
      () => {
        if (condition()) return true;
        this.clock.advance(stepMs);
        return undefined;
      },
      { timeoutMs: 10_000, everyMs: 2 },
    );
  }

  /** Sleeps briefly in real time, so that messages in flight can arrive. */
  async settle(): Promise<void> {
    await sleep(30);
  }

  /** Waits until every request has completed, except those that the server leaves hanging. */
  async waitForResponses(): Promise<void> {
    do {
      // A response may trigger another request.
      for (let iteration = 0; iteration < 5; iteration++) await new Promise((resolve) => setImmediate(resolve));
    } while (this.#pendingRequests > this.kube.hanging);
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    await this.kube.down();
  }
}

/** Builds the target of an object, for reading or writing the store directly. */
export function target(resource: string, namespace: string, name: string) {
  const apiVersion = resource.slice(0, resource.lastIndexOf("/"));
  return { resource, apiVersion, namespace, name, subresource: undefined };
}
