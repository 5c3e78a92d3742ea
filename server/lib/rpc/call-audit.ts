import type { ByteString } from "../base/byte-string.ts";
import type { Fault } from "../base/domain-error.ts";
import type { Revision } from "../base/ids.ts";

/** The part of a log entry's outcome that the audit log needs. */
export interface AppliedWrite {
  readonly fault: Fault | undefined;
  readonly revision: Revision;
  readonly changes: readonly AppliedChange[];
  /** Takes the place of `changes` if they were too large to keep in memory. */
  readonly piecedChanges?: { readonly count: number; batches(): Iterable<readonly AppliedChange[]> } | undefined;
}

interface AppliedChange {
  readonly name: ByteString;
  readonly version: { readonly isTombstone: boolean };
}

export function changeCountOf({ changes, piecedChanges }: AppliedWrite): number {
  return piecedChanges?.count ?? changes.length;
}

/** Receives from a handler the facts about an audited call that neither its request nor its response shows. */
export interface CallAudit {
  /** The call's credentials identify this user. */
  onAuthenticated(username: string): void;
  /** A command is about to be proposed. Until `onApplied`, its outcome is unknown. */
  onProposed(): void;
  onApplied(write: AppliedWrite): void;
  /** A stream was allowed to watch the keys, or was refused with the error. */
  onWatch(keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }, error?: unknown): void;
}
