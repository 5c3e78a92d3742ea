import { expect, test } from "vitest";
import type { Access } from "#/server/api/services/access.ts";
import { maintenanceService } from "#/server/api/services/admin/maintenance-service.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

test("fails the stream and releases the snapshot if the client reads nothing for 30 s", async () => {
  const clock = new ManualClock();
  let isReleased = false;
  const snapshot = {
    sizeBytes: 4096,
    async *read() {
      yield new Uint8Array(4096);
    },
    release: async () => void (isReleased = true),
  };
  const node = {
    clock,
    machine: { storageVersion: {} },
    state: { snapshots: { takeForClient: async () => snapshot } },
  } as unknown as Node;
  const access = { requireAdmin: async () => undefined, checkStillAdmin: () => undefined } as unknown as Access;
  const stalled = Promise.withResolvers<void>();
  const call = {
    isCancelled: false,
    consumer: {},
    send: () => false,
    drained: () => {
      stalled.resolve();
      return new Promise(() => {});
    },
  };
  const sending = maintenanceService(node, access, undefined).snapshot(call as never);
  sending.catch(() => {});
  await stalled.promise;
  clock.advance(29_000);
  await new Promise(setImmediate);
  expect(isReleased).toBe(false);
  clock.advance(1000);
  await expect(sending).rejects.toMatchObject({ fault: "deadline-exceeded" });
  expect(isReleased).toBe(true);
});
