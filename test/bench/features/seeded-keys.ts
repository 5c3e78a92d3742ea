import { createHash } from "node:crypto";
import { Client } from "#/server/client/client.ts";
import { KeySpace } from "#/server/client/key-space.ts";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import type { Row } from "./feature.ts";
import type { Testbed } from "./testbed.ts";

const PUTS_PER_TRANSACTION = 100;

/** Keys beside the driver's, for a feature that runs in Node. */
export interface SeededKeys {
  readonly client: Client;
  /** A prefix that no other row uses. */
  readonly prefix: string;
  readonly space: KeySpace;
  /** What `write` stores, in key order. */
  readonly entries: readonly (readonly [key: string, value: string])[];
  readonly random: Random;
  /** Returns the revision of the last write. */
  readonly write: () => Promise<number>;
  /** Deletes the keys. */
  readonly close: () => Promise<Record<string, never>>;
}

/** Draws keys and values from the seed, without storing them. */
export async function seededKeys(testbed: Testbed, { name }: Row, count: number): Promise<SeededKeys> {
  const client = await testbed.once("Node client", () =>
    Promise.resolve(
      testbed.cleanUp.adopt(new Client({ endpoints: [testbed.member.clientUrl] }), (each) => each.close()),
    ),
  );
  const prefix = `/node/${name.replaceAll(/\W+/g, "-")}/`;
  const space = new KeySpace(client, prefix);
  const random = seededRandom(testbed.seed);
  const keys = Array.from({ length: count }, () => drawText(random, 16)).toSorted();
  const entries = keys.map(
    (key) => [key, drawText(random, (testbed.valueBytes >> 1) + random.below(testbed.valueBytes))] as const,
  );
  const write = async (): Promise<number> => {
    let revision = 0;
    for (let first = 0; first < count; first += PUTS_PER_TRANSACTION) {
      const puts = entries.slice(first, first + PUTS_PER_TRANSACTION).map(([put, value]) => ({ put, value }));
      ({ revision } = await space.transact({ do: puts }));
    }
    return revision;
  };
  return { client, prefix, space, entries, random, write, close: () => space.deleteUnder("").then(() => ({})) };
}

function drawText(random: Random, length: number): string {
  const seed = `${String(random.below(2 ** 32))} ${String(random.below(2 ** 32))}`;
  return createHash("shake128", { outputLength: length }).update(seed).digest("hex").slice(0, length);
}
