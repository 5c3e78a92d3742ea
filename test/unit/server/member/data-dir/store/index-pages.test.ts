import { expect, test } from "vitest";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import { KEY_PREFIX } from "#/server/storage/backend/buckets.ts";
import { saveFirstIndex } from "#/server/member/data-dir/store/index-pages.ts";
import { loadStore } from "#/server/member/data-dir/store/load-store.ts";
import { readSavedIndexHeader } from "#/server/storage/backend/saved-index.ts";
import { MACHINE_OPTIONS, TestMachine } from "#/test/support/storage/test-machine.ts";
import { grant, put, remove, storeWith } from "../stopped-member.ts";

test("the first start after an import gets its keys and leases from a synced index, and needs no record", async () => {
  const source = new TestMachine();
  for (const request of [grant(7n), put("a"), put("b", "1", 7n), put("a", "2"), remove("a")]) source.apply(request);
  const store = await storeWith(source.rows().filter(([key]) => key[0] !== KEY_PREFIX));
  const syncs = [];
  const write = (rows, options) => store.write(rows, options).then(() => syncs.push(options.sync));
  await saveFirstIndex({ write }, source.machine);
  expect(syncs).toEqual([true, true]);
  expect(await readSavedIndexHeader(store)).toMatchObject({ pages: 1, revision: 5, compactRevision: -1 });
  const machine = new StateMachine(MACHINE_OPTIONS);
  await loadStore(store, machine);
  const { mvcc, lessor } = machine;
  expect([mvcc.currentRevision, lessor.leaseOf("b")]).toEqual([5, 7n]);
  expect(["a", "b"].map((key) => mvcc.index.get(key).isAlive)).toEqual([false, true]);
});
