import { Client } from "#/server/client/client.ts";
import { KeptLease } from "#/server/client/kept-lease.ts";
import type { UserLogin } from "#/server/client/login.ts";
import { prefixEnd } from "#/server/client/prefix-end.ts";
import { watchChanges } from "#/server/client/watch-changes.ts";
import type { Verdicts } from "../harness/verdicts.ts";
import { waitUntil } from "../time/wait-until.ts";
import { bytes } from "./etcd-client.ts";
import { EtcdctlWatch } from "./etcdctl-watch.ts";

const LEASE_SECONDS = 30;
const CATCH_UP_MS = 60_000;

export interface OpenSessionsOptions {
  readonly endpoints: readonly string[];
  /** The endpoints of etcd's Go client, which logs in at one and watches at the next. Without any, it does not run. */
  readonly goEndpoints: readonly string[];
  readonly user: UserLogin;
  /** The prefix of the keys to watch from their first revision. Each must be written once. */
  readonly prefix: string;
}

/** The watches and the lease of clients that have logged in, and that must outlast whatever happens to the members. */
export class OpenSessions implements Disposable {
  readonly #client: Client;
  readonly #lease: KeptLease;
  readonly #keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  readonly #stop = new AbortController();
  readonly #watch = { keys: [] as string[], cancellations: [] as string[] };
  readonly #goWatch: EtcdctlWatch | undefined;

  private constructor(client: Client, lease: KeptLease, { goEndpoints, user, prefix }: OpenSessionsOptions) {
    this.#client = client;
    this.#lease = lease;
    this.#keys = { key: bytes(prefix), rangeEnd: prefixEnd(bytes(prefix)) };
    if (goEndpoints.length > 0)
      this.#goWatch = new EtcdctlWatch(goEndpoints, `${user.name}:${user.password}`, [`${prefix} --prefix --rev=1`]);
    this.#follow().catch((error: unknown) => this.#watch.cancellations.push(String(error)));
  }

  /** Resolves when each watch has its first event. */
  static async open(options: OpenSessionsOptions): Promise<OpenSessions> {
    const client = new Client({ endpoints: options.endpoints, user: options.user });
    const sessions = new OpenSessions(client, await KeptLease.grant(client, { ttlSeconds: LEASE_SECONDS }), options);
    await sessions.#waitForEvents(1);
    return sessions;
  }

  /** Call it after the last write. */
  async verify(verdicts: Pick<Verdicts, "check">): Promise<void> {
    const { kvs } = await this.#client.kv.range({ ...this.#keys, keysOnly: true }, { timeoutMs: CATCH_UP_MS });
    const written = kvs
      .toSorted((a, b) => Number(a.modRevision - b.modRevision))
      .map(({ key }) => Buffer.from(key).toString());
    await this.#waitForEvents(written.length);
    for (const [name, { keys, cancellations }] of this.#watches)
      verdicts.check(
        keys.join() === written.join() && cancellations.length === 0,
        `the open watch of ${name} has seen ${keys.length} of ${written.length} writes, in order ${cancellations.join()}`,
      );
    const { lost, id } = this.#lease;
    const { TTL } = await this.#client.lease.leaseTimeToLive({ ID: id });
    verdicts.check(TTL > 0n && !lost.aborted, `the client has kept its lease ${lost.reason ?? ""}`);
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
    this.#lease.stop();
    this.#goWatch?.[Symbol.dispose]();
    this.#client.close();
  }

  get #watches(): readonly (readonly [string, Pick<EtcdctlWatch, "keys" | "cancellations">])[] {
    return [["the Node client", this.#watch], ...(this.#goWatch ? [["etcdctl", this.#goWatch] as const] : [])];
  }

  async #follow(): Promise<void> {
    const options = { ...this.#keys, startRevision: 1, signal: this.#stop.signal };
    for await (const { events } of watchChanges(this.#client, options))
      for (const { kv } of events) this.#watch.keys.push(Buffer.from(kv!.key).toString());
  }

  async #waitForEvents(count: number): Promise<void> {
    const isDone = () =>
      this.#watches.every(([, { keys, cancellations }]) => keys.length >= count || cancellations.length > 0);
    await waitUntil(`each watch has ${count} events`, () => isDone() || undefined, { timeoutMs: CATCH_UP_MS });
  }
}
