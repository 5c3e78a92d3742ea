import type { CallWait } from "../../lib/base/call-usage.ts";
import type { ClientName } from "./member-figures.ts";

/** One reason why a cluster is slow. Every text in it is printable. */
export interface Finding {
  readonly cause: CallWait | "client" | "silentMember" | "noLeader" | "cpuLimit" | "cpu" | "load" | "link";
  readonly members: readonly string[];
  readonly client?: ClientName;
  readonly operation?: string;
  readonly prefix?: string;
  /** Set if one key gets much of the prefix's load. */
  readonly key?: string;
  readonly text: string;
  readonly remedy: string;
}
