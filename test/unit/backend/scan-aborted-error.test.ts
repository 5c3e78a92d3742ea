import { expect, test } from "vitest";
import { retryAbortedScan, MAX_SCAN_ATTEMPTS, ScanAbortedError } from "../../../server/backend/scan-aborted-error.ts";

test.each([
  [MAX_SCAN_ATTEMPTS - 1, "ends well"],
  [MAX_SCAN_ATTEMPTS, "is given up"],
])("a read that is cut %i times %s", async (aborts) => {
  let reads = 0;
  const read = (): Promise<number> =>
    ++reads <= aborts ? Promise.reject(new ScanAbortedError()) : Promise.resolve(reads);
  const outcome = await retryAbortedScan(read).catch((error: unknown) => error);
  if (aborts < MAX_SCAN_ATTEMPTS) expect(outcome).toBe(MAX_SCAN_ATTEMPTS);
  else expect(outcome).toBeInstanceOf(ScanAbortedError);
  expect(reads).toBe(MAX_SCAN_ATTEMPTS);
});
