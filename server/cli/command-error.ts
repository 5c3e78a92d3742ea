import { DataFolderError } from "../member/data-dir/data-folder-error.ts";
import { RestoreError } from "../member/data-dir/restore/restore-snapshot.ts";
import { DiskError } from "../lib/ports/disk-error.ts";
import { SnapshotError } from "../storage/snapshot/snapshot-error.ts";
import { WalError } from "../storage/wal/wal-error.ts";

/** An expected failure of a command, with a one-line message for the user and etcd's exit code. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;

  constructor(message: string, exitCode = 1, options?: ErrorOptions) {
    super(message, options);
    this.exitCode = exitCode;
  }
}

/** The exit codes of etcd's tools. */
export const ExitCode = { error: 1, unsupportedOutput: 4, badArguments: 128 } as const;

/** The error classes whose message is enough for the user, without a stack trace. */
const USER_FACING_ERRORS = [RestoreError, SnapshotError, WalError, DataFolderError];

/** Returns the one-line message and the exit code for an expected error. Returns undefined for a bug. */
export function explainError(error: unknown): { readonly line: string; readonly exitCode: number } | undefined {
  if (error instanceof CommandError) return { line: error.message, exitCode: error.exitCode };
  if (error instanceof DiskError) return { line: diskErrorMessage(error), exitCode: ExitCode.error };
  const isUserFacing = error instanceof Error && USER_FACING_ERRORS.some((errorClass) => error instanceof errorClass);
  return isUserFacing ? { line: error.message, exitCode: ExitCode.error } : undefined;
}

/** Formats a disk error as Go programs do, for example "open FILE: no such file or directory". */
function diskErrorMessage({ operation, path, cause, message }: DiskError): string {
  const description = cause instanceof Error ? /^E[A-Z]+: (.+?), /.exec(cause.message)?.[1] : undefined;
  return description === undefined ? message : `${operation} ${path}: ${description}`;
}
