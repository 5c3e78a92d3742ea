import type { ReservedSpace } from "../host/disk/reserved-space.ts";
import type { LogParts } from "../node/node-options.ts";
import type { Log, LogStart } from "../ports/log.ts";
import type { SmallAnswer } from "./pod/small-http.ts";

/** How a member and its peers find each other, and what is known of them; plain values. */
export interface PeerSettings {
  readonly localPeerUrls: readonly string[];
  readonly etcdVersion: string;
  readonly electionTimeoutMs: number;
  /** The address to call from; undefined: the system chooses. */
  readonly localAddress: string | undefined;
  /** The name that the certificates of peers have to have in place of their hosts'. */
  readonly serverName: string | undefined;
  /** Where the member keeps what it knows of the others. */
  readonly memberFolder: string;
}

/** Begins the log of a member that was recovered. */
export type OpenLog = (start: LogStart, parts: LogParts) => Log;

/** Where the log lives, with the peer port: in the thread of the replicated state, or in one of its own. */
export interface LogHome {
  /** Binds the peer URLs; rejects with the URL that cannot be had. */
  listen(): Promise<void>;
  /** The peer URLs of the members that have called since `listen`, and wait for an answer. */
  callers(): Promise<readonly string[]>;
  /** Answers the operator on the peer port from now on, and peers while there is no log; without it nobody is answered until then. */
  serve(answer: SmallAnswer): void;
  /** Of the spare room a log takes what it needs on a full disk. */
  prepare(settings: PeerSettings, spare: Pick<ReservedSpace, "release">): Promise<OpenLog>;
  /** Cuts the connections of peers. */
  stop(): void;
}
