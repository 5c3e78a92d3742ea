import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { AppendingClient, readAppendedKeys } from "../observer/appending-client.ts";
import { noWriteLost } from "../observer/no-write-lost.ts";
import { RevisionWatcher } from "../observer/revision-watcher.ts";
import { connectionTo, podAddresses, rootClient } from "./source-etcd.ts";

const LEASE_SECONDS = 30n;
const LEASED_KEY = Buffer.from("leased");
export const WAIT_OPTIONS = { timeoutMs: 300_000, everyMs: 1000 };

/**
 * A simulated application that writes, watches and keeps a lease alive. It connects to the members whose addresses were
 * last passed to `moveTo`.
 */
export class Application {
  clients = [];
  writer = new AppendingClient({ perSecond: 20, endpoints: () => this.clients });
  watcher = new RevisionWatcher(() => this.clients);
  #oldClients = [];
  #isStopped = false;

  /** With `tls`, the application logs in by its certificate. Otherwise it uses root's password. */
  async moveTo(addresses, tls?) {
    const clients = addresses.map((address) => (tls ? new Client(connectionTo([address], tls)) : rootClient(address)));
    await Promise.all(clients.map((client) => client.connect()));
    this.#oldClients.push(...this.clients);
    this.clients = clients;
  }

  async start() {
    const { ID } = await this.clients[0].lease.leaseGrant({ TTL: LEASE_SECONDS });
    await this.clients[0].kv.put({ key: LEASED_KEY, lease: ID });
    this.writer.start();
    this.watcher.start();
    void this.#keepLeaseAlive(ID);
  }

  async #keepLeaseAlive(ID) {
    for (let attempt = 0; !this.#isStopped; attempt++) {
      const stream = this.clients[attempt % this.clients.length].lease.leaseKeepAlive({ timeoutMs: 2000 });
      void stream.send({ ID });
      await stream[Symbol.asyncIterator]()
        .next()
        .catch(() => {});
      stream.cancel();
      await sleep(2000);
    }
  }

  async verify(test) {
    await this.writer.stop();
    const { writes, failures } = this.writer;
    const storedKeys = await readAppendedKeys(this.clients[0]);
    const lost = noWriteLost(writes, storedKeys);
    test.check(
      writes.length > 100 && lost.length === 0,
      `none of ${writes.length} acknowledged writes is lost (${failures} failed) ${lost.slice(0, 3).join("; ")}`,
    );
    await waitUntil(
      "the watcher has caught up",
      () => this.watcher.revisions.length >= storedKeys.size || undefined,
      WAIT_OPTIONS,
    );
    const revisions = [...storedKeys.values()].map(({ modRevision }) => modRevision).toSorted((a, b) => a - b);
    test.check(String(this.watcher.revisions) === String(revisions), "the watcher has seen every write once, in order");
    test.check(
      (await this.clients[0].kv.range({ key: LEASED_KEY })).count === 1n,
      "the lease was kept alive throughout",
    );
    test.checkFigure(
      this.writer.longestGapMs() < 5000,
      `the longest write gap was ${Math.round(this.writer.longestGapMs())} ms`,
    );
  }

  async [Symbol.asyncDispose]() {
    this.#isStopped = true;
    await Promise.all([this.writer.stop(), this.watcher.stop()]);
    for (const client of [...this.#oldClients, ...this.clients]) client.close();
  }
}

export const setGoal = (test, goal) =>
  test.kubectl("patch", "etcdcluster", "x", "--type=merge", `--patch=spec: {bootstrap: {takeOver: {goal: ${goal}}}}`);
export const fetchStatus = async (test) => JSON.parse(await test.kubectl("get", "etcdcluster", "x", "-o=json")).status;
export const waitForPhase = (test, phase) =>
  waitUntil(
    `the takeover is ${phase}`,
    async () => (await fetchStatus(test)).takeOver?.phase === phase || undefined,
    WAIT_OPTIONS,
  );
export const kvorumPodAddresses = (test) => podAddresses(test, "kvorum.io/cluster=x");

export async function memberNames({ clients }) {
  return (await clients[0].cluster.memberList({ linearizable: true })).members
    .map(({ name }) => name)
    .toSorted()
    .join(" ");
}
