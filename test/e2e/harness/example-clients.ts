import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { readAppendedKeys } from "../observer/appending-client.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";
import { startGoClient } from "./go-client.ts";
import type { TestCase } from "./test-case.ts";

const PROGRAM = "example-clients";
/** As in example-clients.go. */
const CLIENTS = 12;

interface Put {
  readonly client: string;
  readonly atMs: number;
  readonly key: string;
  /** Undefined if the put failed. */
  readonly revision: number | undefined;
  readonly result: string;
}

/**
 * Twelve copies of the chart's Go example, which write to the cluster `x` through its Service. They run on the first
 * node, which never fails. All times are Unix times.
 */
export class ExampleClients {
  readonly #test: TestCase;

  private constructor(test: TestCase) {
    this.#test = test;
  }

  /** Returns once every client has written. */
  static async start(test: TestCase): Promise<ExampleClients> {
    using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-example-"));
    await startGoClient(test, PROGRAM, [writeExample(folder.path), join(import.meta.dirname, `${PROGRAM}.go`)]);
    const clients = new ExampleClients(test);
    await clients.waitUntilAllWrite();
    return clients;
  }

  /** Waits until every client has had a put acknowledged after this call. */
  async waitUntilAllWrite(timeoutMs = 300_000): Promise<void> {
    const fromMs = Date.now();
    const haveAllWritten = async () => {
      const acknowledged = (await this.#puts("--since=10s")).filter((put) => put.atMs > fromMs && put.revision);
      return new Set(acknowledged.map(({ client }) => client)).size === CLIENTS || undefined;
    };
    await waitUntil("every example client writes", haveAllWritten, { timeoutMs, everyMs: 1000 });
  }

  /** Returns the failed puts since a time, and the longest time in which one client had no acknowledgment. */
  async since(fromMs: number): Promise<{ readonly failures: readonly string[]; readonly longestGapMs: number }> {
    const puts = (await this.#puts()).filter(({ atMs }) => atMs >= fromMs);
    const lastMs = new Map<string, number>();
    let longestGapMs = 0;
    for (const { client, atMs } of puts.filter(({ revision }) => revision)) {
      longestGapMs = Math.max(longestGapMs, atMs - (lastMs.get(client) ?? fromMs));
      lastMs.set(client, atMs);
    }
    const failed = puts.filter(({ revision }) => !revision);
    return { failures: failed.map(({ atMs, result }) => `${new Date(atMs).toISOString()} ${result}`), longestGapMs };
  }

  /** Checks that the cluster has every put that was acknowledged so far, with its revision. */
  async checkNoWriteLost(cluster: ClusterUnderTest): Promise<void> {
    await this.waitUntilAllWrite();
    const acknowledged = (await this.#puts()).filter(({ revision }) => revision);
    const stored = await waitUntil("the keys are read", async () =>
      readAppendedKeys((await cluster.servingMembers())[0].client),
    );
    const lost = acknowledged.filter(({ key, revision }) => stored.get(key)?.modRevision !== revision);
    const summary = `${lost.length} of the example clients' ${acknowledged.length} acknowledged puts are lost`;
    this.#test.check(lost.length === 0, [summary, ...lost.slice(0, 3).map(({ key }) => key)].join(", "));
  }

  async #puts(...flags: readonly string[]): Promise<readonly Put[]> {
    const log = await this.#test.kubectl("logs", PROGRAM, ...flags);
    return Array.from(log.matchAll(/^put (\d+) (\d+) (\S+) (.+)\n/gm), ([, client, atMs, key, result]) => {
      return { client, atMs: Number(atMs), key, revision: Number(result) || undefined, result };
    });
  }
}

/** Writes the chart's example into the folder, changed so that example-clients.go can call it. Returns its path. */
function writeExample(folder: string): string {
  const example = join(folder, "client.go");
  const source = readFileSync(join(repositoryRoot, "charts/kvorum/examples/client.go"), "utf8");
  writeFileSync(example, source.replace("main()", "example()").replace("client.Close()", "$&\nwriteForever(client)"));
  return example;
}
