import { DomainError } from "../../lib/base/domain-error.ts";

/**
 * Thrown when so many rows changed during a scan that the store dropped the scan's point-in-time view. The data is not
 * damaged. The reader either starts again (`retryAbortedScan`) or responds with this error.
 */
export class ScanAbortedError extends DomainError {
  constructor() {
    super("canceled");
  }
}

/** The maximum number of attempts for a read. A scan is aborted only after a very large number of rows have changed. */
export const MAX_SCAN_ATTEMPTS = 100;

/**
 * Restarts a read whenever its scan is aborted. Rejects with the ScanAbortedError after `MAX_SCAN_ATTEMPTS` attempts.
 */
export async function retryAbortedScan<T>(read: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof ScanAbortedError) || attempt === MAX_SCAN_ATTEMPTS) throw error;
    }
  }
}
