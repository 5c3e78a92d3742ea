import { DiskError } from "../../../server/lib/ports/disk-error.ts";
import { SnapshotError } from "../../../server/storage/snapshot/snapshot-error.ts";
import { SnapshotSourceError } from "../../etcd/snapshot-source.ts";
import type { JobErrorCode } from "../../types/jobs/job-error-code.ts";
import { diskErrorMessage } from "./disk-error-message.ts";
import { StoreError, type StoreFault } from "../store/object-store.ts";

/** An error that makes a Job fail. The message is written for use in a status condition. */
export class JobError extends Error {
  override readonly name = "JobError";
  readonly code: JobErrorCode;

  constructor(code: JobErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

const CODE_BY_FAULT = {
  NotFound: "BackupNotFound",
  AlreadyExists: "BackupExists",
  Archived: "ObjectArchived",
  AccessDenied: "StoreRefused",
  Unavailable: "StoreUnreachable",
  NoSpace: "StoreFull",
  Invalid: "StoreInvalid",
  Unexpected: "StoreFailed",
} as const satisfies Record<StoreFault, JobErrorCode>;

/**
 * Checks whether a failure is specific to one stored object, so that the store's other objects may still be readable.
 */
export function isObjectError({ code }: JobError): boolean {
  return ["Damaged", "Foreign", "BackupNotFound", "ObjectArchived", "KeyNotFound"].includes(code);
}

/** Converts any error to a JobError. A bug gets the code `Unexpected`. */
export function toJobError(error: unknown): JobError {
  if (error instanceof JobError) return error;
  if (error instanceof StoreError) return new JobError(CODE_BY_FAULT[error.fault], error.message, { cause: error });
  if (error instanceof SnapshotSourceError) return new JobError("NoHealthyMember", error.message, { cause: error });
  if (error instanceof SnapshotError) return new JobError("Damaged", error.message, { cause: error });
  if (error instanceof DiskError) {
    const isFull = error.code === "ENOSPC" || error.code === "EDQUOT";
    if (!isFull) return new JobError("Unexpected", error.message, { cause: error });
    const advice = "free up space on that disk, or enlarge it";
    return new JobError("NoSpace", `${diskErrorMessage(error)}; ${advice}`, { cause: error });
  }
  return new JobError("Unexpected", error instanceof Error ? error.message : String(error), { cause: error });
}
