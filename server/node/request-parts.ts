import { IdGenerator } from "../base/id-generator.ts";
import type { Leadership } from "../replica/leadership.ts";
import { Logins } from "../replica/logins.ts";
import type { Log } from "../ports/log.ts";
import type { NodeConfig, NodeWorld } from "./node-options.ts";
import type { Outcome } from "../apply/outcome.ts";
import { Proposals } from "../replica/proposals.ts";
import { ReadGate } from "../consensus/read-gate.ts";
import type { Recovered } from "../volume/recovered.ts";
import type { StateParts } from "./state-parts.ts";

/** The base timeout of a request. Two election timeouts are added to it (etcd's ReqTimeout). */
const REQUEST_TIMEOUT_MS = 5000;

/**
 * The components in which requests wait: for a proposal to be applied, for a linearizable read, or for a login. They do
 * not depend on peers.
 */
export interface RequestParts {
  readonly proposals: Proposals<Outcome>;
  readonly readGate: ReadGate;
  readonly logins: Logins;
  readonly nextId: () => bigint;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

export interface RequestPartsOptions {
  readonly config: NodeConfig;
  readonly world: NodeWorld;
  readonly recovered: Recovered;
  readonly state: StateParts;
  readonly leadership: Leadership;
  /** A getter, because the log takes proposals from these components and is therefore created after them. */
  readonly log: () => Log;
}

/** Creates the request components of a member from its recovered state. */
export function makeRequestParts(options: RequestPartsOptions): RequestParts {
  const { config, world, recovered, state, leadership, log } = options;
  const { clock } = world;
  const { applied, tallies } = state;
  const electionTimeoutMs = config.tickMs * config.electionTicks;
  const timeoutMs = REQUEST_TIMEOUT_MS + 2 * electionTimeoutMs;
  const ids = new IdGenerator(recovered.selfId, clock.unixMs());
  const nextId = (): bigint => ids.next();
  return {
    nextId,
    electionTimeoutMs,
    requestTimeoutMs: timeoutMs,
    proposals: new Proposals({
      tallies: tallies.consensus,
      clock,
      nextId,
      durations: config.compatibility.hasLatencyMetrics ? tallies.requests : undefined,
      prefersRevocations: config.prefersRevocations,
      maxRequestBytes: config.maxRequestBytes,
      timeoutMs,
      applyLag: () => log().status.commit - applied.value,
      onQueued: () => {
        log().wake();
      },
      onGivenUp: () => {
        log().takeBackProposals();
      },
      timeoutFault: () => (leadership.leaderlessSinceMs === undefined ? "timeout" : "timeout-leader-fail"),
    }),
    readGate: new ReadGate({
      ask: (context) => {
        log().readIndex(context);
      },
      applied,
      tallies: tallies.consensus,
      clock,
      nextId,
      timeoutMs,
    }),
    logins: new Logins({ clock, applied, ttlMs: config.simpleTokenTtlMs, timeoutMs }),
  };
}
