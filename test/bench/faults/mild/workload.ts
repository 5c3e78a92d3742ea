import type { MildCase } from "./cases.ts";

/** The default of --election-timeout, which the members keep. */
export const ELECTION_TIMEOUT_MS = 1000;
export const APPLICATIONS_PER_MEMBER = 2;
/** The assertion `no-leader` opens its streams on this many members: the first leader, and one follower. */
export const MEMBERS_WITH_LEADER_STREAMS = 2;
/** The prefix of the keys of the puts. */
export const CALL_PREFIX = "/calls/";
/** The user of the cases with passwords. */
export const USER = { name: "root", password: "mild-faults" } as const;

/** The load of a case. Half of the calls are puts, and half are linearizable gets. */
export interface Load {
  readonly callsPerSecond: number;
  /** The TTL of the lease that each application keeps alive. */
  readonly keepAliveTtlSeconds: number;
  readonly shortLeasesPerSecond: number;
  /** When a short lease is renewed: several times soon after its grant, or once around its expiry. */
  readonly renewal: "early" | "late";
}

export const DEFAULT_LOAD: Load = {
  callsPerSecond: 20,
  keepAliveTtlSeconds: 10,
  shortLeasesPerSecond: 5,
  renewal: "late",
};

/** Returns the command that runs the clients of a case. */
export function applicationsCommand(
  driverProgram: string,
  mildCase: MildCase,
  endpoints: readonly string[],
): readonly string[] {
  const load = { ...DEFAULT_LOAD, ...mildCase.load };
  const flags = {
    endpoint: endpoints.join(","),
    prefix: CALL_PREFIX,
    clients: APPLICATIONS_PER_MEMBER * endpoints.length,
    rate: load.callsPerSecond,
    "keepalive-ttl": load.keepAliveTtlSeconds,
    "short-lease-rate": load.shortLeasesPerSecond,
    renewal: load.renewal,
    "one-endpoint": mildCase.endpoints === "one",
    "leases-on-first": mildCase.hasLeasesOnLeader === true,
    "leader-streams": mildCase.asserts.includes("no-leader") ? MEMBERS_WITH_LEADER_STREAMS : 0,
    ...(mildCase.hasPasswords === true && { user: USER.name, password: USER.password }),
  };
  return [driverProgram, ...Object.entries(flags).map(([name, value]) => `-${name}=${String(value)}`), "applications"];
}
