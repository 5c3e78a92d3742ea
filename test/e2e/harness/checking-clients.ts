import { join } from "node:path";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ClusterUnderTest } from "./cluster-under-test.ts";
import { startGoClient } from "./go-client.ts";
import type { TestCase } from "./test-case.ts";

const PROGRAM = "checking-clients";
/** As in checking-clients.go. */
export const WATCHERS = 8;

/** One line of the program's output. An `attempt` is a failed try, which the client library may repeat. */
interface Outcome {
  readonly kind: "written" | "watching" | "put" | "list" | "event" | "txn" | "attempt" | "stream";
  readonly client: number;
  readonly result: string;
}

/** Go clients that list, watch and overwrite large values of the cluster `x` through its Service, and check each one. */
export class CheckingClients {
  readonly #test: TestCase;
  readonly #cluster: ClusterUnderTest;

  private constructor(test: TestCase, cluster: ClusterUnderTest) {
    this.#test = test;
    this.#cluster = cluster;
  }

  /** Returns once the clients have written their keys. They read nothing before `start`. */
  static async create(test: TestCase, cluster: ClusterUnderTest): Promise<CheckingClients> {
    await startGoClient(test, PROGRAM, [join(import.meta.dirname, `${PROGRAM}.go`)]);
    const clients = new CheckingClients(test, cluster);
    await clients.#waitFor("written");
    return clients;
  }

  /** Returns the text with which the first value of a key begins. */
  static firstValue(name: string): string {
    return `version 1 of checked/${name};`;
  }

  /** Connects the clients that list, and opens the watches of the keys `watched-N`, with `prev_kv`. */
  async watch(): Promise<void> {
    await this.#command("watch", "");
    await this.#waitFor("watching");
  }

  /** Begins to list the keys `listed-N`, and to overwrite the keys `watched-N`. */
  async start(): Promise<void> {
    await this.#command("start", "");
    await this.#waitFor("list");
  }

  /** Sends a transaction that compares a key with its first value, and then writes the key `compared`. */
  async compare(name: string): Promise<string> {
    await this.#command("compare", `checked/${name}`);
    return (await this.#waitFor("txn")).result;
  }

  async outcomes(...kinds: readonly Outcome["kind"][]): Promise<readonly Outcome[]> {
    const log = await this.#test.kubectl("logs", PROGRAM);
    return Array.from(log.matchAll(/^([a-z]+) (\d+) (.+)\n/gm), ([, kind, client, result]) => {
      return { kind: kind as Outcome["kind"], client: Number(client), result };
    }).filter(({ kind }) => kinds.includes(kind));
  }

  #waitFor(kind: Outcome["kind"]): Promise<Outcome> {
    const find = async () => (await this.outcomes(kind))[0];
    return waitUntil(`the checking clients print "${kind}"`, find, { timeoutMs: 120_000, everyMs: 500 });
  }

  async #command(name: string, argument: string): Promise<void> {
    const [{ client }] = await this.#cluster.servingMembers();
    await client.kv.put({ key: Buffer.from(`command/${name}`), value: Buffer.from(argument) });
  }
}
