import { writeSync } from "node:fs";
import { must } from "#/server/lib/base/assert.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { memberStoreOptions } from "#/test/support/storage/member-store-options.ts";

// Opens the store in a folder as a member does, and writes numbered batches until it has reopened twice. It prints each
// number once its batch is durable.
const options = memberStoreOptions({ reopenBytes: 1 });
const store = await openLeveldownStore(must(process.argv[2]), options);
const row = (key: string, batch: number) => ({ key: Buffer.from(key), value: Buffer.from(String(batch)) });
const isDone = (): boolean => options.lines.filter(({ message }) => message === "reopened the store").length >= 2;
for (let batch = 1, isLast = false; !isLast; batch++) {
  isLast = isDone();
  await store.write([row("last", batch), row(`row-${String(batch)}`, batch)], { sync: true });
  writeSync(1, String(batch));
  if (batch % 2 === 0 && !isLast) await store.compact();
}
await store.close();
