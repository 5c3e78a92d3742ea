import type { ResponseConsumer } from "../../../lib/memory/response-consumer.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { FairQueue, type Origin } from "../../../lib/base/fair-queue.ts";

/** The maximum number of snapshots that clients may download at a time. */
export const MAX_CLIENT_SNAPSHOTS = 4;
/**
 * The limits per host and per connection leave one slot free for other hosts, and one for the other connections of the
 * same host.
 */
const MAX_PER_HOST = MAX_CLIENT_SNAPSHOTS - 1;
const MAX_PER_CONNECTION = MAX_PER_HOST - 1;

/** A client that requests a snapshot. */
export type SnapshotReader = Pick<ResponseConsumer, "host" | "connection" | "onFinished">;

interface Slot extends Origin {
  readonly begin: () => void;
}

/**
 * Limits how many snapshots clients download at a time, and shares the slots fairly among hosts and connections.
 * Snapshots for followers bypass this limit, so they never queue behind clients.
 */
export class SnapshotSlots {
  readonly #active = new Set<Slot>();
  readonly #waiting = new FairQueue<Slot>();

  /**
   * Waits for a slot, and resolves with a function that releases it. Fails with `canceled` if the call finishes while
   * it waits.
   */
  acquire(reader: SnapshotReader): Promise<() => void> {
    return new Promise((resolve, reject) => {
      const release = (): void => {
        this.#active.delete(slot);
        this.#admit();
      };
      const slot: Slot = { host: reader.host, connection: reader.connection, begin: () => resolve(release) };
      this.#waiting.add(slot);
      reader.onFinished(() => {
        if (this.#waiting.delete(slot)) reject(new DomainError("canceled"));
      });
      this.#admit();
    });
  }

  #admit(): void {
    while (this.#active.size < MAX_CLIENT_SNAPSHOTS) {
      const next = this.#waiting.take((slot) => this.#isWithinShare(slot));
      if (!next) return;
      this.#active.add(next);
      next.begin();
    }
  }

  #isWithinShare({ host, connection }: Slot): boolean {
    const hostSlots = [...this.#active].filter((slot) => slot.host === host);
    const connectionSlots = hostSlots.filter((slot) => slot.connection === connection);
    return hostSlots.length < MAX_PER_HOST && connectionSlots.length < MAX_PER_CONNECTION;
  }
}
