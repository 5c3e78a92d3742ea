import { isObjectError, JobError, toJobError } from "../job/job-error.ts";
import type { Catalog } from "./catalog.ts";

/** The maximum number of retries after a failed read. Each retry excludes at least one more file. */
const MAX_FAILURES = 16;

/**
 * The error for segments (files of archived changes) or backups that are corrupt, missing, in cold storage (an archive
 * tier) or encrypted with a lost key.
 */
export class UnreadableFilesError extends JobError {
  /** The cause for each file, by key. */
  readonly causes: ReadonlyMap<string, string>;

  constructor(code: JobError["code"], causes: ReadonlyMap<string, string>) {
    super(code, [...causes].map(([key, cause]) => `${key} cannot be read: ${cause}`).at(-1) ?? "");
    this.causes = causes;
  }
}

/** Runs the read of one file. Throws an UnreadableFilesError if the failure is specific to that file. */
export async function withUnreadableFileErrors<T>(key: string, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    const failure = toJobError(error);
    throw isObjectError(failure) ? new UnreadableFilesError(failure.code, new Map([[key, failure.message]])) : error;
  }
}

/**
 * Runs `work`, and retries it with the files that it could not read marked as unreadable in the catalogs. The target
 * may still be restorable from an earlier backup or from another archiver's segment. If it is not, the error that is
 * thrown has the code of the first failed read.
 */
export async function retryWithoutUnreadable<T>(
  catalogs: readonly Catalog[],
  work: (catalogs: readonly Catalog[]) => Promise<T>,
): Promise<T> {
  const failures: UnreadableFilesError[] = [];
  // A listing does not show whether an object has been restored from Glacier, so files in an archive tier are tried
  // until one of them turns out to be unavailable.
  let shouldTryArchiveTier = catalogs.some(({ unreadable }) =>
    [...unreadable.values()].some(({ isInArchiveTier }) => isInArchiveTier),
  );
  for (;;) {
    try {
      return await work(catalogs.map((catalog) => withFailedFilesMarked(catalog, failures, shouldTryArchiveTier)));
    } catch (error) {
      if (error instanceof UnreadableFilesError && failures.length < MAX_FAILURES) {
        failures.push(error);
        shouldTryArchiveTier &&= error.code !== "ObjectArchived";
        continue;
      }
      if (!(error instanceof JobError) || error.code !== "TargetNotCovered") throw error;
      if (!shouldTryArchiveTier)
        throw new JobError(failures[0]?.code ?? error.code, error.message, { cause: failures[0] });
      // Retry without the files in an archive tier, so that the error does not suggest a restore point that depends on
      // such a file.
      shouldTryArchiveTier = false;
    }
  }
}

function withFailedFilesMarked(
  catalog: Catalog,
  failures: readonly UnreadableFilesError[],
  shouldTryArchiveTier: boolean,
): Catalog {
  const causes = new Map(failures.flatMap((failure) => [...failure.causes]));
  const unreadable = new Map(
    [...catalog.unreadable].filter(([, cause]) => !shouldTryArchiveTier || !cause.isInArchiveTier),
  );
  for (const { key } of [...catalog.segments, ...catalog.bases]) {
    const message = causes.get(key);
    if (message !== undefined) unreadable.set(key, { message });
  }
  return { ...catalog, unreadable };
}
