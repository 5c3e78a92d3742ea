import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { expect, test } from "vitest";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { MAX_UNTRIMMED_BYTES } from "#/server/storage/leveldb/prepare-files.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { ageStore } from "#/test/support/storage/aged-store.ts";
import { crashStates, readFiles, STRACE_ARGUMENTS, type Files } from "./crash-states.ts";

test("a kill or a power failure at any step of a rewriting or a reopening loses no synced batch", async () => {
  const [folder, trace] = [join(tempFolder(), "db"), join(tempFolder(), "trace")];
  const store = await openLeveldownStore(folder);
  await store.write([{ key: Buffer.from("row-0"), value: Buffer.from("0") }], { sync: false });
  await store.write([{ key: Buffer.from("last"), value: Buffer.from("0") }], { sync: true });
  await store.close();
  await ageStore(folder, MAX_UNTRIMMED_BYTES + 1);
  const before = readFiles(folder);
  const writer = [process.execPath, "--no-warnings", join(import.meta.dirname, "reopening-writer.ts"), folder];
  execFileSync("strace", [...STRACE_ARGUMENTS, "-o", trace, ...writer]);

  const lastBatches = new Map<string, number>();
  const descriptions: string[] = [];
  let finalFiles: Files | undefined;
  for (const { description, files, printed } of crashStates(trace, folder, before)) {
    if (description.endsWith("without 0 changes of names and 0% of unsynced bytes")) finalFiles = files;
    const needed = new Map([...files].filter(([name]) => !name.startsWith("LOG")));
    const key = [...needed].map(([name, bytes]) => `${name} ${String(crc32(bytes))}`).join();
    if (!lastBatches.has(key)) lastBatches.set(key, await recover(needed, description));
    expect(lastBatches.get(key), description).toBeGreaterThanOrEqual(Number(printed));
    descriptions.push(description);
  }
  // The replay has missed no call, and has reached both mechanisms.
  expect(finalFiles).toEqual(readFiles(folder));
  expect(descriptions.join("\n")).toMatch(/rename\w* MANIFEST-\d+\.new(.*rename\w* \d+\.dbtmp, without 1 ch){3}/s);
  console.log(`${String(lastBatches.size)} different states have recovered`);
});

/** Opens a store with these files, checks that it holds every batch up to its last one, and returns that one's number. */
async function recover(files: Files, description: string): Promise<number> {
  const folder = tempFolder();
  for (const [name, bytes] of files) writeFileSync(join(folder, name), bytes);
  // An interrupted rewriting can leave this folder.
  mkdirSync(join(folder, "rewrite-lock"));
  const store = await openLeveldownStore(folder).catch((cause: unknown) => {
    throw new Error(`the store does not open ${description}`, { cause });
  });
  const read = async (...keys: string[]) =>
    (await store.getMany(keys.map((key) => Buffer.from(key)))).map((value) => value && Buffer.from(value).toString());
  const last = Number((await read("last"))[0]);
  const batches = Array.from({ length: last + 1 }, (_, batch) => String(batch));
  expect(await read(...batches.map((batch) => `row-${batch}`)), description).toEqual(batches);
  await store.close();
  rmSync(folder, { recursive: true });
  return last;
}
