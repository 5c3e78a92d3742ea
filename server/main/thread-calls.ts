import type { MessagePort } from "node:worker_threads";
import type { Config } from "../config/config.ts";
import type { LogStart } from "../ports/log.ts";
import type { PackedEntries } from "../threads/packed.ts";
import type { WalHandover } from "../wal/wal.ts";
import type { PeerSettings } from "./log-home.ts";
import type { PeerTlsSettings } from "./listeners/peer-tls.ts";
import type { SmallRequest, SmallResponse } from "./pod/small-http.ts";

/** What the log's thread is started with. */
export interface ThreadSetup {
  readonly port: MessagePort;
  readonly config: Pick<Config, "listenPeerUrls" | "unsafeNoFsync" | "logLevel">;
  readonly tls: PeerTlsSettings;
  /** What the process' monotonic clock showed when `process.hrtime` was 0; each thread's own begins with the thread. */
  readonly clockZeroMs: number;
}

/** A log that begins in its thread. */
export interface OpenedLog {
  readonly start: Omit<LogStart, "recovered"> & { readonly recovered: Omit<LogStart["recovered"], "entries"> };
  readonly entries: PackedEntries;
  readonly wal: WalHandover;
  readonly settings: PeerSettings;
  /** Its end of the channel to the replicated state. */
  readonly port: MessagePort;
  readonly board: SharedArrayBuffer;
  readonly tallies: SharedArrayBuffer;
}

/** What the process asks of the log's thread. */
export interface ThreadCalls {
  listen(): Promise<void>;
  callers(): Promise<readonly string[]>;
  /** From now on the process answers what `answer` is asked. */
  serve(): void;
  open(log: OpenedLog): void;
  metrics(): Promise<string>;
  stop(): void;
}

/** What the log's thread asks of the process. */
export interface ProcessCalls {
  /** A full disk: gives the log the room that is kept for it. */
  releaseSpare(): Promise<void>;
  answer(request: SmallRequest): Promise<SmallResponse>;
}
