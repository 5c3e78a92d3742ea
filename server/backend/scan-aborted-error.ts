import { DomainError } from "../base/domain-error.ts";

/**
 * So many rows changed under a scan that the store gave up its view. This is no damage:
 * whoever reads either begins again (`againIfCut`) or answers with this error.
 */
export class ScanAbortedError extends DomainError {
  constructor() {
    super("canceled");
  }
}

/** How many times a read is begun. Each cut takes very many changed rows. */
export const MAX_SCAN_ATTEMPTS = 100;

/** Repeats a read from its start when its scan is cut, until that is hopeless: then it rejects with the cut. */
export async function retryAbortedScan<T>(read: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof ScanAbortedError) || attempt === MAX_SCAN_ATTEMPTS) throw error;
    }
  }
}
