import type { ResponseConsumer } from "../../memory/response-consumer.ts";
import { DomainError } from "../../base/domain-error.ts";
import { FairQueue, type Origin } from "../../base/fair-queue.ts";

/** Databases that clients read at a time. */
export const MAX_CLIENT_SNAPSHOTS = 4;
/** A host leaves one for other hosts, and a connection one for the others of its host. */
const MAX_PER_HOST = MAX_CLIENT_SNAPSHOTS - 1;
const MAX_PER_CONNECTION = MAX_PER_HOST - 1;

/** A client that wants a database. */
export type SnapshotReader = Pick<ResponseConsumer, "host" | "connection" | "onFinished">;

interface Slot extends Origin {
  readonly begin: () => void;
}

/**
 * Limits how many snapshots clients download at a time, and shares the slots fairly among hosts and connections.
 * Snapshots for followers bypass it, so they never queue behind clients.
 */
export class SnapshotSlots {
  readonly #taken = new Set<Slot>();
  readonly #waiting = new FairQueue<Slot>();

  /** Resolves with a function that gives the slot back. Fault: canceled, if the reader leaves while it waits. */
  take(reader: SnapshotReader): Promise<() => void> {
    return new Promise((resolve, reject) => {
      const giveBack = (): void => {
        this.#taken.delete(slot);
        this.#admit();
      };
      const slot: Slot = { host: reader.host, connection: reader.connection, begin: () => resolve(giveBack) };
      this.#waiting.add(slot);
      reader.onFinished(() => {
        if (this.#waiting.delete(slot)) reject(new DomainError("canceled"));
      });
      this.#admit();
    });
  }

  #admit(): void {
    while (this.#taken.size < MAX_CLIENT_SNAPSHOTS) {
      const next = this.#waiting.take((slot) => this.#isWithinShare(slot));
      if (!next) return;
      this.#taken.add(next);
      next.begin();
    }
  }

  #isWithinShare({ host, connection }: Slot): boolean {
    const ofHost = [...this.#taken].filter((slot) => slot.host === host);
    const ofConnection = ofHost.filter((slot) => slot.connection === connection);
    return ofHost.length < MAX_PER_HOST && ofConnection.length < MAX_PER_CONNECTION;
  }
}
