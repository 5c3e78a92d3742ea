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
  ["was aborted during its scan", new ScanAbortedError()],
  ["was canceled", new DomainError("canceled")],
])("a snapshot that %s is not offered, and the member keeps running", async (_, error) => {
  const transfer = createTransfer(() => Promise.reject(error));
  expect(await transfer.offerSnapshot(() => true)).toBeUndefined();
});

test("an I/O error from the store is propagated as a fatal error", async () => {
  const transfer = createTransfer(() => Promise.reject(new Error("I/O error")));
  await expect(transfer.offerSnapshot(() => true)).rejects.toThrow("I/O error");
});
