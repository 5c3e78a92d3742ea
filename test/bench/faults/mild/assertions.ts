import { safetyViolations, type StoredKey } from "../safety.ts";
import { callHistory, ofKind, type Observation, type Round, type Wait } from "./observations.ts";
import { APPLICATIONS_PER_MEMBER, ELECTION_TIMEOUT_MS, MEMBERS_WITH_LEADER_STREAMS } from "./workload.ts";

const NO_LEADER = "etcdserver: no leader";

/** Everything that one run of a case has shown. */
export interface Evidence {
  readonly members: number;
  readonly observations: readonly Observation[];
  readonly rounds: readonly Round[];
  /** The keys of the puts after the run, by the number of their put. */
  readonly stored: ReadonlyMap<number, StoredKey>;
  /** The applications whose kept lease the cluster no longer has. */
  readonly expiredKeepAlives: readonly number[];
  /** Each member's HashKV after the run. */
  readonly hashes: ReadonlyMap<string, string>;
}

interface Assertion {
  readonly statement: string;
  readonly violations: (evidence: Evidence) => Iterable<string>;
}

/** The assertions from which a case chooses. None has a limit on latency, so a slow machine only delays their evidence. */
export const ASSERTIONS = {
  safety: {
    statement: "no write is lost or repeated, no read is stale, and HashKV is equal",
    violations: unsafeResults,
  },
  leases: {
    statement: "each key outlives every acknowledged renewal by its TTL, and then expires",
    violations: wrongExpiries,
  },
  watches: { statement: "each watch stays open, and each quiet one gets a later event", violations: brokenWatches },
  locks: {
    statement: "each waiting Lock gets the lock, and only after Unlock",
    violations: (evidence) => brokenWaits(evidence, ["lock"]),
  },
  elections: {
    statement: "each waiting Campaign wins, only after Resign, and Observe reports it",
    violations: (evidence) => brokenWaits(evidence, ["campaign", "observe"]),
  },
  calls: { statement: "no put or get fails", violations: failedCalls },
  keepalives: { statement: "no lease that is kept alive is lost", violations: lostKeepAlives },
  streams: {
    statement: "a fault shorter than an election timeout ends no stream, and causes no empty watch response",
    violations: disturbedStreams,
  },
  moves: { statement: "the fault moves a quiet watch", violations: missingMove },
  "no-leader": {
    statement: `each stream that requires a leader ends with "${NO_LEADER}"`,
    violations: wrongStreamEnds,
  },
} as const satisfies Record<string, Assertion>;

export type AssertionName = keyof typeof ASSERTIONS;

/** Returns the rounds whose fault was shorter than an election timeout. A busy machine can prolong a fault beyond that. */
export function shortRounds(rounds: readonly Round[]): readonly Round[] {
  return rounds.filter(({ outageMs }) => outageMs < ELECTION_TIMEOUT_MS);
}

function* unsafeResults({ observations, stored, hashes }: Evidence): Generator<string> {
  const history = callHistory(observations);
  yield* safetyViolations(history, stored, history.calls);
  if (new Set(hashes.values()).size > 1)
    yield `HashKV differs: ${[...hashes].map((each) => each.join(" ")).join(", ")}`;
}

/** A client sees a deletion only after it has happened, so a delay can hide a violation but cannot cause one. */
function* wrongExpiries(evidence: Evidence): Generator<string> {
  const { observations } = evidence;
  // Each member reports a deletion, and the first report counts.
  const deletions = new Map(
    ofKind(observations, "deleted")
      .map(({ lease, atMs }) => [lease, atMs] as const)
      .toReversed(),
  );
  const renewals = ofKind(observations, "renewed");
  if (!renewals.some(({ lease }) => deletions.has(lease))) yield "no key was renewed and then deleted";
  for (const { kind, lease, sentMs, ttlSeconds } of [...ofKind(observations, "granted"), ...renewals]) {
    const livedMs = (deletions.get(lease) ?? Infinity) - sentMs;
    if (livedMs >= ttlSeconds * 1000) continue;
    yield `lease ${lease} was ${kind} for ${ttlSeconds} s ${when(evidence, sentMs)}, and its key was gone after ${seconds(livedMs)}`;
  }
  for (const { lease } of ofKind(observations, "attached"))
    if (!deletions.has(lease)) yield `lease ${lease} never expired`;
}

function* brokenWatches(evidence: Evidence): Generator<string> {
  yield* brokenWaits(evidence, ["watch", "watch-from-revision"]);
  for (const { member, error, atMs } of ofKind(evidence.observations, "busy-watch-ended"))
    yield `the busy watch that began on m${member} ended ${when(evidence, atMs)}: ${error}`;
}

function* brokenWaits(evidence: Evidence, waits: readonly Wait[]): Generator<string> {
  for (let application = 0; application < APPLICATIONS_PER_MEMBER * evidence.members; application++) {
    const own = evidence.observations.filter((each) => "application" in each && each.application === application);
    const releasedMs = ofKind(own, "releasing")[0]?.atMs ?? Infinity;
    for (const wait of waits) {
      const end = ofKind(own, "wait-ended").find((each) => each.wait === wait);
      const subject = `${applicationName(evidence, application)}: ${wait}`;
      if (end === undefined) yield `${subject} never ended`;
      else if (end.error !== undefined) yield `${subject} failed ${when(evidence, end.atMs)}: ${end.error}`;
      else if (end.atMs < releasedMs) yield `${subject} succeeded ${when(evidence, end.atMs)}, before its release`;
    }
  }
}

function* failedCalls(evidence: Evidence): Generator<string> {
  for (const { kind, number, startMs, atMs, error } of callHistory(evidence.observations).calls) {
    if (error === undefined) continue;
    yield `${kind} ${number} began ${when(evidence, startMs)}, and failed after ${seconds(atMs - startMs)}: ${error}`;
  }
}

function* lostKeepAlives(evidence: Evidence): Generator<string> {
  for (const { application, atMs } of ofKind(evidence.observations, "keepalive-ended"))
    yield `${applicationName(evidence, application)}: KeepAlive ended ${when(evidence, atMs)}`;
  for (const application of evidence.expiredKeepAlives)
    yield `${applicationName(evidence, application)}: the lease expired`;
}

function* disturbedStreams(evidence: Evidence): Generator<string> {
  const rounds = shortRounds(evidence.rounds);
  if (rounds.length === 0) yield "no fault was shorter than an election timeout";
  const observations = during(rounds, evidence.observations);
  for (const { application, method, error, atMs } of ofKind(observations, "stream-ended"))
    yield `${applicationName(evidence, application)}: its ${method} stream ended ${when(evidence, atMs)}: ${error}`;
  for (const { application, atMs } of ofKind(observations, "empty-response"))
    yield `${applicationName(evidence, application)}: a watch got an empty response ${when(evidence, atMs)}`;
}

function* missingMove({ rounds, observations }: Evidence): Generator<string> {
  const ends = ofKind(during(rounds, observations), "stream-ended");
  if (!ends.some(({ method }) => method === "Watch")) yield "no Watch stream ended";
}

function* wrongStreamEnds({ observations }: Evidence): Generator<string> {
  const ends = ofKind(observations, "leader-stream-ended");
  for (let member = 0; member < MEMBERS_WITH_LEADER_STREAMS; member++) {
    for (const method of ["Watch", "LeaseKeepAlive"]) {
      const end = ends.find((each) => each.member === member && each.method === method);
      if (end === undefined) yield `the ${method} stream on m${member} stayed open`;
      else if (end.error !== NO_LEADER) yield `the ${method} stream on m${member} ended with "${end.error}"`;
    }
  }
}

function during(rounds: readonly Round[], observations: readonly Observation[]): readonly Observation[] {
  return observations.filter(({ atMs }) => rounds.some(({ startMs, endMs }) => atMs >= startMs && atMs < endMs));
}

function applicationName({ members }: Evidence, application: number): string {
  return `application ${application}, which began on m${application % members}`;
}

/** Describes a time by the round in which it lies. */
function when({ rounds }: Evidence, atMs: number): string {
  const index = rounds.findLastIndex(({ startMs }) => startMs <= atMs);
  const round = rounds[index];
  if (round === undefined) return "before the first round";
  return `${seconds(atMs - round.startMs)} into round ${index + 1} (a fault of ${seconds(round.outageMs)})`;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}
