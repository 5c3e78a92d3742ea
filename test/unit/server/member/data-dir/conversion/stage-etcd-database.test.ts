import { expect, test } from "vitest";
import { rowKey } from "#/server/storage/backend/revision.ts";
import { stageEtcdDatabase } from "#/server/member/data-dir/conversion/stage-etcd-database.ts";
import { AuditedHost } from "../audited-host.ts";

const MIB = 1024 * 1024;

test("a large database is synced once per 64 MiB, and no write overlaps a sync", async () => {
  const value = new Uint8Array(MIB);
  const scan = () => {
    let main = 0;
    return {
      next: async () => (main < 70 ? [[rowKey({ main: ++main, sub: 0, isTombstone: false }), value]] : []),
      rewind: () => void (main = 0),
      close: async () => {},
    };
  };
  let [bytes, isSyncing, overlaps] = [0, false, 0];
  const syncedMib = [];
  const file = {
    async write([chunk]) {
      bytes += chunk.length;
      if (isSyncing) overlaps++;
    },
    async datasync() {
      syncedMib.push(Math.floor(bytes / MIB));
      isSyncing = true;
      await new Promise(setImmediate);
      isSyncing = false;
    },
    close: async () => {},
  };
  const disk = { open: async () => file, remove: async () => {}, syncFolder: async () => {} };
  const log = { snapshot: { index: 0, term: 0, confState: undefined } };
  await stageEtcdDatabase(new AuditedHost().options({ disk }), { scan }, log, async () => {});
  expect([syncedMib, overlaps]).toEqual([[64, 70], 0]);
});
