import { DomainError } from "../base/domain-error.ts";

/**
 * So many rows changed under a scan that the store gave up its view. This is no damage:
 * whoever reads either begins again (`againIfCut`) or answers with this error.
 */
export class ScanCutError extends DomainError {
  constructor() {
    super("canceled");
  }
}

/** How many times a read is begun. Each cut takes very many changed rows. */
export const MAX_READS = 100;

/** Repeats a read from its start when its scan is cut, until that is hopeless: then it rejects with the cut. */
export async function againIfCut<T>(read: () => Promise<T>): Promise<T> {
  for (let reads = 1; ; reads++) {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof ScanCutError) || reads === MAX_READS) throw error;
    }
  }
}
