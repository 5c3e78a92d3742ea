import { expect, test } from "vitest";
import { retryAbortedScan, MAX_SCAN_ATTEMPTS, ScanAbortedError } from "#/server/storage/backend/scan-aborted-error.ts";

test.each([
  [MAX_SCAN_ATTEMPTS - 1, "succeeds"],
  [MAX_SCAN_ATTEMPTS, "fails"],
])("a read that is aborted %i times %s", async (aborts) => {
  let reads = 0;
  const read = (): Promise<number> =>
    ++reads <= aborts ? Promise.reject(new ScanAbortedError()) : Promise.resolve(reads);
  const outcome = await retryAbortedScan(read).catch((error: unknown) => error);
  if (aborts < MAX_SCAN_ATTEMPTS) expect(outcome).toBe(MAX_SCAN_ATTEMPTS);
  else expect(outcome).toBeInstanceOf(ScanAbortedError);
  expect(reads).toBe(MAX_SCAN_ATTEMPTS);
});
