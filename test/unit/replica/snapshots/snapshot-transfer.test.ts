import { expect, test } from "vitest";
import { ScanAbortedError } from "../../../../server/backend/scan-aborted-error.ts";
import { DomainError } from "../../../../server/base/domain-error.ts";
import {
  SnapshotTransfer,
  type SnapshotTransferOptions,
} from "../../../../server/replica/snapshots/snapshot-transfer.ts";

function createTransfer(take: () => Promise<never>): SnapshotTransfer {
  return new SnapshotTransfer({ state: { snapshots: { take } } } as unknown as SnapshotTransferOptions);
}

test.each([
  ["was cut while it was read", new ScanAbortedError()],
  ["is not wanted any more", new DomainError("canceled")],
])("a database that %s is not offered, and the member goes on", async (_, error) => {
  const transfer = createTransfer(() => Promise.reject(error));
  expect(await transfer.offerSnapshot(() => true)).toBeUndefined();
});

test("a store that cannot be read ends the member", async () => {
  const transfer = createTransfer(() => Promise.reject(new Error("I/O error")));
  await expect(transfer.offerSnapshot(() => true)).rejects.toThrow("I/O error");
});
