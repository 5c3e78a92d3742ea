import type { DiskError } from "../../../server/lib/ports/disk-error.ts";

/**
 * Describes a disk failure with the operating system's message. A DiskError's own message has advice for running a
 * member, which does not apply to a Job.
 */
export function diskErrorMessage({ operation, path, cause }: DiskError): string {
  return `${operation} ${path}: ${cause instanceof Error ? cause.message : String(cause)}`;
}
