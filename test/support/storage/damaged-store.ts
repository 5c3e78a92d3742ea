import { readdirSync } from "node:fs";
import { join } from "node:path";
import { bucketRange } from "#/server/storage/backend/buckets.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";

const SLICE_BYTES = 1 << 20;

/**
 * Simulates silent corruption in the data directory of a stopped member. It reads about the first MiB of the key
 * bucket, and flips a bit in the last byte of the last record that it has read.
 */
export async function damageStore(dataDir: string): Promise<void> {
  const member = join(dataDir, "member/snap/db");
  const newest = readdirSync(member)
    .filter((name) => /^store-[0-9a-f]+$/.test(name))
    .toSorted()
    .at(-1);
  if (newest === undefined) throw new Error(`there is no store in ${member}`);
  const store = await openDiskStore(join(member, newest));
  try {
    const scan = store.scan(bucketRange("key"));
    const rows = [...(await scan.next(SLICE_BYTES))];
    await scan.close();
    const [key, value] = rows.at(-1) ?? [];
    if (!key || !value) throw new Error("nothing is stored yet");
    const damaged = value.slice();
    damaged[damaged.length - 1] = (damaged.at(-1) ?? 0) ^ 1;
    await store.write([{ key, value: damaged }], { sync: true });
  } finally {
    await store.close();
  }
}
