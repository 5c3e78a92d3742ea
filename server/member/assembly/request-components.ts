import { IdGenerator } from "../../lib/base/id-generator.ts";
import { LeaderConfirmation } from "../../consensus/driver/leader-confirmation.ts";
import { Leadership } from "../../consensus/driver/leadership.ts";
import { PauseDetector } from "../../consensus/driver/pause-detector.ts";
import { Logins, type LoginsOptions } from "../tasks/logins.ts";
import type { Log } from "../../lib/ports/log.ts";
import { requestTimeoutMs, type NodeConfig, type NodeDependencies } from "./node-options.ts";
import type { Outcome } from "../../state/apply/outcome.ts";
import { Proposals } from "../tasks/proposals.ts";
import { ReadBarrier } from "../../consensus/driver/read-barrier.ts";
import type { Recovered } from "../data-dir/recovered.ts";
import type { StateComponents } from "./state-components.ts";

/**
 * The components that hold waiting requests. A request may wait for its proposal to be applied, for a linearizable
 * read, for a leader, or for a login to be applied. These components do not depend on peers.
 */
export interface RequestComponents {
  readonly leadership: Leadership;
  readonly proposals: Proposals<Outcome>;
  readonly readBarrier: ReadBarrier;
  readonly logins: Logins;
  /** Resolves once this member has applied everything that was committed before the call. */
  readonly catchUp: () => Promise<void>;
  readonly nextId: () => bigint;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

export interface RequestComponentsOptions {
  readonly config: NodeConfig;
  readonly dependencies: NodeDependencies;
  readonly recovered: Recovered;
  readonly state: StateComponents;
  /** A getter, because the log takes proposals from these components and is therefore created after them. */
  readonly log: () => Log;
}

/** Creates the request components of a member from its recovered state. */
export function makeRequestComponents(options: RequestComponentsOptions): RequestComponents {
  const { config, dependencies, recovered, state, log } = options;
  const { clock } = dependencies;
  const { applied, stats } = state;
  const electionTimeoutMs = config.tickMs * config.electionTicks;
  const timeoutMs = requestTimeoutMs(config);
  const ids = new IdGenerator(recovered.selfId, clock.unixMs());
  const nextId = (): bigint => ids.next();
  const pauses = new PauseDetector(clock, config.tickMs);
  const requestConfirmation = (context: Uint8Array): void => log().confirmLeader(context);
  const confirmation = new LeaderConfirmation({
    clock,
    pauses,
    requestConfirmation,
    nextId,
    electionTimeoutMs,
    timeoutMs,
  });
  const leadership = new Leadership(pauses, confirmation);
  const readBarrier = new ReadBarrier({
    requestReadIndex: (context) => {
      log().readIndex(context);
    },
    applied,
    stats: stats.consensus,
    logger: dependencies.logger,
    clock,
    nextId,
    timeoutMs,
  });
  const catchUp = (): Promise<void> => readBarrier.wait();
  return {
    leadership,
    catchUp,
    nextId,
    electionTimeoutMs,
    requestTimeoutMs: timeoutMs,
    proposals: new Proposals({
      stats: stats.consensus,
      clock,
      nextId,
      durations: config.compatibility.hasLatencyMetrics ? stats.requests : undefined,
      prefersRevocations: config.prefersRevocations,
      maxRequestBytes: config.maxRequestBytes,
      timeoutMs,
      applyLag: () => log().status.commit - applied.value,
      onQueued: () => {
        log().wake();
      },
      onAbandoned: () => {
        log().withdrawProposals();
      },
      timeoutFault: () => (leadership.leaderlessSinceMs === undefined ? "timeout" : "timeout-leader-fail"),
    }),
    readBarrier,
    logins: new Logins({ clock, applied, catchUp, ...loginState(options), ttlMs: config.simpleTokenTtlMs, timeoutMs }),
  };
}

function loginState({
  recovered: { replica },
  log,
}: RequestComponentsOptions): Pick<LoginsOptions, "passwordHashOf" | "hasEtcdPeer"> {
  return {
    passwordHashOf: (username) => replica.machine.auth.findUser(username)?.password,
    hasEtcdPeer: () => replica.machine.membership.members.some(({ id }) => log().isEtcd(id)),
  };
}
