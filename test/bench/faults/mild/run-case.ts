import { setTimeout as sleep } from "node:timers/promises";
import { Auth, KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { hashAgreement } from "#/test/support/clients/hash-agreement.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader, makeLeader } from "#/test/support/members/leadership.ts";
import { hasPassed } from "../history.ts";
import { RecordingProgram } from "../recording-program.ts";
import type { Testbed } from "../run-fault.ts";
import { storedKeys } from "../stored-keys.ts";
import { monotonicMs } from "../workload.ts";
import type { Evidence } from "./assertions.ts";
import type { MildCase } from "./cases.ts";
import { callHistory, ofKind, WAITS, type Observation, type Round } from "./observations.ts";
import { APPLICATIONS_PER_MEMBER, applicationsCommand, CALL_PREFIX, ELECTION_TIMEOUT_MS, USER } from "./workload.ts";

/** The time between two faults. It exceeds the TTL of the short leases, because a fault extends leases and so hides an early expiry. */
const REST_MS = 3500;
/** How long the waits and the short leases may take to end after the faults. The assertions report those that remain. */
const MAX_FINISH_MS = 45_000;

/** Runs the clients and the rounds of a case on a new cluster, and collects the evidence. */
export async function runCase(mildCase: MildCase, testbed: Testbed): Promise<Evidence> {
  const { members, driverProgram } = testbed;
  await makeLeader(members, members[0]!);
  if (mildCase.hasPasswords === true) await enableAuthentication(members);
  const observations: Observation[] = [];
  const command = applicationsCommand(
    driverProgram,
    mildCase,
    members.map(({ clientUrl }) => clientUrl),
  );
  await using program = new RecordingProgram<Observation>(command, (each) => observations.push(each));
  await program.until("the clients have started", () => ofKind(observations, "attached").length > 0);

  const rounds = await runRounds(mildCase, testbed);

  const endMs = monotonicMs();
  program.send("finish");
  await program.until("the calls end", () => hasPassed(callHistory(observations), endMs));
  await program.until(
    "the waits end",
    () => hasFinished(observations, members.length) || monotonicMs() > endMs + MAX_FINISH_MS,
  );
  const leader = await agreedLeader(members);
  const expiredKeepAlives = await findExpiredKeepAlives(leader, observations);
  await program[Symbol.asyncDispose]();
  const [stored, { hashes }] = [await storedKeys(leader, CALL_PREFIX), await hashAgreement(members)];
  return { members: members.length, observations, rounds, stored, expiredKeepAlives, hashes };
}

async function runRounds(
  { inject, lengths, hasLeasesOnLeader }: MildCase,
  { machines, members }: Testbed,
): Promise<readonly Round[]> {
  const rounds: Round[] = [];
  await restAndCompact(members);
  for (const [index, length] of lengths.entries()) {
    if (hasLeasesOnLeader === true) await makeLeader(members, members[0]!);
    const leader = await agreedLeader(members);
    const others = members.filter((member) => member !== leader);
    const followers = others.map((_, position) => others[(position + index) % others.length]!);
    const startMs = monotonicMs();
    const outageMs = await inject({ machines, members, leader, followers }, length * ELECTION_TIMEOUT_MS);
    await restAndCompact(members);
    rounds.push({ startMs, endMs: monotonicMs(), outageMs });
  }
  return rounds;
}

/** Compacts to a revision that every member has served, and that is beyond the last response of every quiet watch. */
async function restAndCompact(members: readonly ClusterMember[]): Promise<void> {
  const { client } = await agreedLeader(members);
  const { revision } = (await client.status()).header!;
  await sleep(REST_MS);
  await (await agreedLeader(members)).client.call(KV.method.compact, { revision });
}

async function enableAuthentication(members: readonly ClusterMember[]): Promise<void> {
  const { client } = members[0]!;
  await client.call(Auth.method.userAdd, USER);
  await client.call(Auth.method.userGrantRole, { user: USER.name, role: "root" });
  await client.call(Auth.method.authEnable, {});
  for (const member of members) await member.client.logIn(USER.name, USER.password);
}

function hasFinished(observations: readonly Observation[], members: number): boolean {
  const deleted = new Set(ofKind(observations, "deleted").map(({ lease }) => lease));
  return (
    ofKind(observations, "wait-ended").length === WAITS.length * APPLICATIONS_PER_MEMBER * members &&
    ofKind(observations, "renewals-ended").length > 0 &&
    ofKind(observations, "attached").every(({ lease }) => deleted.has(lease))
  );
}

/** Finds the kept leases that the cluster has expired, because their applications may not have noticed yet. */
async function findExpiredKeepAlives(
  { client }: ClusterMember,
  observations: readonly Observation[],
): Promise<readonly number[]> {
  const expired = [];
  for (const { application, id } of ofKind(observations, "keepalive")) {
    const { TTL } = await client.call(Lease.method.leaseTimeToLive, { ID: BigInt(id) });
    if (TTL < 0n) expired.push(application);
  }
  return expired;
}
