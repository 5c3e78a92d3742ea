import { acquireLock, Client, KeptLease, KeySpace } from "@kvorum/client";

/**
 * A user program that runs while a member is killed. It watches keys, keeps a lease alive, holds a lock, waits to
 * acquire that lock a second time, and writes. It prints "ready" when it is about to write, and prints the results at
 * the end. The test installs the package, copies this file into the same project and runs it there.
 */
const endpoints = process.env["ENDPOINTS"].split(",");
/** The number of writes. Together they take longer than the TTL of the lease. */
const WRITES = 90;
const client = new Client({ endpoints, keepalive: { timeMs: 1000, timeoutMs: 1000 } });
const writerClient = new Client({ endpoints: endpoints.toReversed() });
const keys = new KeySpace(client, "enduring/");

const { revision } = await keys.list();
const watchedValues = [];
const watchAbort = new AbortController();
const watching = (async () => {
  for await (const { changes } of keys.watch({ under: "n/", fromRevision: revision + 1, signal: watchAbort.signal })) {
    for (const change of changes) if (change.kind === "put") watchedValues.push(Number(change.entry.text));
    if (watchedValues.includes(WRITES)) return;
  }
})();

const lease = await KeptLease.grant(client, { ttlSeconds: 10 });
await keys.put("leased", "x", { leaseId: lease.id });
const firstLock = await acquireLock(client, "enduring-lock", { ttlSeconds: 10 });
/** Whether the second request for the lock has been granted. */
let isSecondGiven = false;
const pendingLock = acquireLock(client, "enduring-lock", { ttlSeconds: 10 }).then((lock) => {
  isSecondGiven = true;
  return lock;
});

process.stdout.write("ready\n");
const writerKeys = new KeySpace(writerClient, "enduring/");
for (let n = 1; n <= WRITES; n++) {
  // A failed put may or may not have been applied. Retrying is harmless, because it writes the same value.
  for (let attempt = 0; ; attempt++) {
    try {
      await writerKeys.put(`n/${String(n)}`, String(n));
      break;
    } catch (error) {
      if (attempt === 100) throw error;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
  await new Promise((resolve) => setTimeout(resolve, 150));
}
const timer = setTimeout(() => watchAbort.abort(), 60_000);
await watching;
clearTimeout(timer);

const distinct = watchedValues.filter((n, index) => n !== watchedValues[index - 1]);
const isInOrder = distinct.length === WRITES && distinct.every((n, index) => n === index + 1);
const isLeaseAlive = !lease.lost.aborted && (await keys.get("leased")) !== undefined;
/** Whether the first request held the lock exclusively throughout the writes. */
const wasHeld = !firstLock.lost.aborted && !isSecondGiven;
await firstLock.release();
const secondLock = await pendingLock;
process.stdout.write(`${JSON.stringify({ isInOrder, isLeaseAlive, wasHeld, isSecondGiven })}\n`);
await secondLock.release();
await lease.revoke();
client.close();
writerClient.close();
