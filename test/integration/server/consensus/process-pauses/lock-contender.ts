import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";

const LOCK_NAME = bytes("the one lock");
/**
 * The lease TTL. It is long enough that no lease expires while its lock is held, so a client never loses the lock
 * unknowingly.
 */
const LEASE_SECONDS = 600n;
const LOCK_TIMEOUT_MS = 15_000;
const HELD_MS = 50;

/** Records which clients believe that they hold the lock, and any overlap between them. */
export class LockRecord {
  readonly #holders = new Set<string>();
  readonly overlaps: string[] = [];
  acquisitions = 0;

  recordAcquired(holder: string): void {
    if (this.#holders.size > 0) this.overlaps.push(`${holder} beside ${[...this.#holders].join()}`);
    this.#holders.add(holder);
    this.acquisitions++;
  }

  recordReleased(holder: string): void {
    this.#holders.delete(holder);
  }
}

/**
 * Acquires the lock repeatedly, each time through one member. Releases it by revoking the lease through any member that
 * responds.
 */
export async function contendForLock(
  name: string,
  endpoints: readonly string[],
  record: LockRecord,
  isOver: () => boolean,
): Promise<void> {
  const clients = endpoints.map((endpoint) => new Client({ endpoints: [endpoint] }));
  for (let round = 0; !isOver(); round++) {
    const client = clients[round % clients.length];
    const granted = await client?.lease.leaseGrant({ TTL: LEASE_SECONDS }, { timeoutMs: 1000 }).catch(() => undefined);
    if (!client || !granted) continue;
    const lease = granted.ID;
    const lock = client.lock.lock({ name: LOCK_NAME, lease }, { timeoutMs: LOCK_TIMEOUT_MS });
    const isAcquired = await lock.then(
      () => true,
      () => false,
    );
    if (isAcquired) {
      record.recordAcquired(name);
      await sleep(HELD_MS);
      record.recordReleased(name);
    }
    await revokeLease(clients, lease);
  }
  for (const client of clients) client.close();
}

/**
 * Revokes a lease, retrying on each member in turn. A client whose lock request failed may still be queued for the
 * lock, and would block the others.
 */
async function revokeLease(clients: readonly Client[], ID: bigint): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    const revocation = clients[attempt % clients.length]?.lease.leaseRevoke({ ID }, { timeoutMs: 1000 });
    const isRevoked = await revocation?.then(
      () => true,
      (error: unknown) => String(error).includes("lease not found"),
    );
    if (isRevoked === true) return;
  }
}
