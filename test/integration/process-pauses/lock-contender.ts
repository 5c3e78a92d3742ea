import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../../../server/client/client.ts";
import { bytes } from "../../support/etcd-client.ts";

const NAME = bytes("the one lock");
/** No lease ends while its lock is held: who holds it is certain. */
const LEASE_SECONDS = 600n;
const LOCK_TIMEOUT_MS = 15_000;
const HELD_MS = 50;

/** Who holds the lock, as far as its holders know. */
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

/** Takes a lock again and again, through one member, and leaves it by ending its lease through any that answers. */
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
    const lock = client.lock.lock({ name: NAME, lease }, { timeoutMs: LOCK_TIMEOUT_MS });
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

/** Whoever failed may stand in line all the same, and would keep the others waiting. */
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
