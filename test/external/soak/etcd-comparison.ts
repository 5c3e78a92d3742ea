import { isDeepStrictEqual } from "node:util";
import { Client } from "#/server/client/client.ts";
import { comparableResponse } from "#/test/support/clients/comparable-responses.ts";
import { RandomOperations, type RecordedCall } from "#/test/support/clients/random-operations.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { Cluster } from "#/test/support/members/cluster.ts";

/** This timeout only guards against a watch that misses its last event. */
const WATCH_TIMEOUT_MS = 600_000;

/** Makes the same calls to Kvorum and to etcd, and keeps the differences until `check` reports them. */
export class EtcdComparison {
  readonly #kvorum: Client;
  readonly #etcd: Client;
  readonly #operations: RandomOperations;
  #differences: string[] = [];
  #accepted = 0;
  #refused = 0;
  #revision = 0;

  constructor(kvorum: Client, etcd: Client, seed: number) {
    this.#kvorum = kvorum;
    this.#etcd = etcd;
    this.#operations = new RandomOperations(seed);
  }

  /** The highest revision that etcd has returned. */
  get revision(): number {
    return this.#revision;
  }

  async call(name: string, make: RecordedCall["make"]): Promise<void> {
    const [actual, expected] = await Promise.all([
      comparableResponse({ name, make }, this.#kvorum),
      comparableResponse({ name, make }, this.#etcd),
    ]);
    if (!isDeepStrictEqual(actual, expected))
      this.#differences.push(`${name}: etcd returned ${expected.text}, but Kvorum ${actual.text}`);
    if (expected.text.startsWith("error")) this.#refused++;
    else this.#accepted++;
    this.#revision = Math.max(this.#revision, expected.revision ?? 0);
  }

  /** Makes random calls of all kinds, except compactions, so that the caller decides which history remains. */
  async randomCalls(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const { name, make } = this.#operations.next();
      if (name !== "compact") await this.call(name, make);
    }
  }

  /** Checks that the responses since the last check were equal. Two servers that refuse everything do not pass. */
  check(verdicts: Verdicts, subject: string): void {
    const [first] = this.#differences;
    const counts = `${String(this.#accepted)} accepted, ${String(this.#refused)} refused, ${String(this.#differences.length)} differ`;
    verdicts.check(
      first === undefined && this.#accepted > 0,
      `${subject} get etcd's responses: ${counts}${first === undefined ? "" : `\n${first.slice(0, 2000)}`}`,
    );
    [this.#differences, this.#accepted, this.#refused] = [[], 0, 0];
  }
}

/** Returns a client of a cluster's first member. */
export function clientOf(cluster: Cluster): Client {
  return new Client({ endpoints: [cluster.member(0).clientUrl] });
}

/** The key whose write ends `watchedEvents`. */
export const LAST_KEY = "last";

/** Watches all keys from a revision until `LAST_KEY` is written. Returns the events, or the compacted revision. */
export async function watchedEvents(client: Client, from: number): Promise<object> {
  const watch = client.watch.watch({ timeoutMs: WATCH_TIMEOUT_MS });
  const value = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), startRevision: BigInt(from), prevKv: true };
  await watch.send({ requestUnion: { case: "createRequest", value } });
  const all = [];
  for await (const { events, canceled, compactRevision } of watch) {
    if (canceled) return { compactRevision };
    all.push(...events);
    if (events.some(({ kv }) => kv && Buffer.from(kv.key).toString() === LAST_KEY)) break;
  }
  return { events: all };
}
