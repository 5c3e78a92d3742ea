import type { IncomingDatabase } from "../../../storage/snapshot/incoming-database.ts";

const MIB = 1024 * 1024;
/**
 * The free space that is requested ahead of the received bytes. The sender waits during a collection, and asking for a
 * large snapshot's whole size at once could exceed its timeout.
 */
const MAX_LEAD_BYTES = 512 * MIB;
/** The bytes that are received between two requests. */
const STEP_BYTES = 64 * MIB;

/**
 * Yields a snapshot's body, and has the current store collect garbage to make space for it. `getDatabase` returns the
 * database once its first page has been read from this body.
 */
export async function* reclaimAhead(
  body: AsyncIterable<Uint8Array>,
  getDatabase: () => Pick<IncomingDatabase, "sizeBytes" | "isInOrder"> | undefined,
  reclaim: (bytes: number) => Promise<void>,
): AsyncGenerator<Uint8Array> {
  let [receivedBytes, nextRequestBytes] = [0, 0];
  for await (const chunk of body) {
    const database = getDatabase();
    if (database && receivedBytes >= nextRequestBytes) {
      await reclaim(Math.min(database.sizeBytes - receivedBytes, MAX_LEAD_BYTES));
      nextRequestBytes = receivedBytes + STEP_BYTES;
    }
    receivedBytes += chunk.length;
    yield chunk;
  }
  // Such a database has only been saved so far, and its import may need the same space again.
  if (getDatabase()?.isInOrder === false) await reclaim(receivedBytes);
}
