import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Option } from "commander";
import { Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { OpenSessions } from "#/test/support/clients/open-sessions.ts";
import { FaultMachines } from "#/test/support/faults/fault-machines.ts";
import type { RoutedNetwork } from "#/test/support/faults/routed-network.ts";
import { keepOption, parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import {
  enableAuthentication,
  logInAtEach,
  refusedTokens,
  ROOT_LOGIN,
  tokenFlags,
} from "#/test/support/members/authentication.ts";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader, makeLeader } from "#/test/support/members/leadership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { LEADER_FAULTS } from "./leader-faults.ts";
import { PAIRINGS, type Pairing } from "./pairings.ts";
import { SingleAttemptWrites, WRITE_PREFIX } from "./single-attempt-writes.ts";

const values = suiteCommand(
  "mixed-clusters",
  `Clusters of three in which one or two members are etcd or the last release of Kvorum, under writes through every member. With each side
as the leader, the leader transfers leadership, is killed, is paused, is cut off and stops gracefully. No member may exit, no
write may be lost or applied twice, and the hashes must be equal. Every member must renew leases. The faults then repeat with
authentication, with simple tokens beside one other server and signed tokens beside two. Every member must accept every member's
token, and open watches and leases must last. It needs root.`,
)
  .addOption(new Option("--with <names...>", "only these other servers").choices(Object.keys(PAIRINGS)))
  .option("--rounds <n>", "repetitions of the faults in each cluster", parseNumber, 1)
  .addOption(serverOption())
  .addOption(keepOption())
  .parse()
  .opts();

const LEASE = { ID: 7n, TTL: 3600n };
const MAX_PRINTED_VIOLATIONS = 5;
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  for (const [name, pair] of Object.entries(PAIRINGS)) {
    if (values.with?.includes(name) === false) continue;
    const pairing = await pair(serverBinary(values.server));
    for (const others of [1, 2]) {
      console.log(`${others} of 3 members ${others === 1 ? "runs" : "run"} ${name}`);
      await testCluster(pairing, others);
    }
  }
});

/** The first members run the other server, and the rest run the one under test. */
async function testCluster({ current, other }: Pairing, others: number): Promise<void> {
  await using machines = await FaultMachines.create();
  const firstBinaries = Array.from({ length: others }, () => other);
  // With simple tokens, an etcd that lags refuses the token of another etcd.
  const tokens = others === 1 ? "simple" : "jwt";
  using keyFolder = mkdtempDisposableSync(join(tmpdir(), "kvorum-token-key-"));
  const flags = tokenFlags(tokens, keyFolder.path);
  const cluster = await machines.createCluster({ binary: current, firstBinaries, flags });
  let hasPassed = false;
  try {
    await cluster.start();
    // Before the faults, because etcd loses a proposal while its stream to the leader is down.
    await cluster.member(0).client.call(Lease.method.leaseGrant, LEASE);
    using writes = new SingleAttemptWrites(cluster.members);
    try {
      for (let round = 0; round < values.rounds; round++) await deposeEachSide(cluster, machines.network, writes);
      console.log(`with ${tokens} tokens`);
      // etcd fails a login when its leader changes, and the Go client then ends its watches.
      const goEndpoints = cluster.endpoints.slice(other.isKvorum ? 0 : others);
      await deposeWithAuthentication(cluster, machines.network, writes, goEndpoints);
    } finally {
      verifyNoExit(cluster.members);
    }
    await verifyData(cluster.members, writes);
    hasPassed = !verdicts.hasFailed;
  } finally {
    await cluster.destroy(values.keep || !hasPassed);
  }
}

/** Repeats the faults with authentication, and then stops the writes. */
async function deposeWithAuthentication(
  cluster: Cluster,
  network: RoutedNetwork,
  writes: SingleAttemptWrites,
  goEndpoints: readonly string[],
): Promise<void> {
  const { members, endpoints } = cluster;
  await enableAuthentication(members);
  using sessions = await OpenSessions.open({
    endpoints,
    goEndpoints,
    user: ROOT_LOGIN,
    prefix: WRITE_PREFIX,
  });
  const refusals: string[] = [];
  const afterFault = async (): Promise<void> => {
    // A member forgets the simple tokens when it restarts.
    await waitUntil("every member serves a login", () => logInAtEach(members).then(() => true));
    await writes.progress();
    refusals.push(...(await refusedTokens(members)));
  };
  for (let round = 0; round < values.rounds; round++) await deposeEachSide(cluster, network, writes, afterFault);
  verdicts.check(
    refusals.length === 0,
    `every member accepts the token of every member ${[...new Set(refusals)].join("; ")}`,
  );
  await writes.stop();
  await sessions.verify(verdicts);
}

async function deposeEachSide(
  cluster: Cluster,
  network: RoutedNetwork,
  writes: SingleAttemptWrites,
  afterFault = () => writes.progress(),
): Promise<void> {
  const { members } = cluster;
  const sides = { "the other server": cluster.member(0), "the server under test": cluster.member(2) };
  for (const [side, leader] of Object.entries(sides)) {
    const followers = members.filter((member) => member !== leader);
    for (const [fault, inject] of Object.entries(LEADER_FAULTS)) {
      await makeLeader(members, leader);
      await writes.progress();
      await renewThroughEach(members);
      await inject({ network, leader, followers, writes });
      await afterFault();
      verdicts.report(`${side} leads and ${fault}; then ${(await agreedLeader(members)).name} leads`);
    }
  }
}

/** A follower forwards the renewal to a leader that may lack Kvorum's call for batches. */
async function renewThroughEach(members: readonly ClusterMember[]): Promise<void> {
  for (const { name, client } of members) {
    const renew = async (id: bigint) =>
      (await Array.fromAsync(client.stream(Lease.method.leaseKeepAlive, { ID: id })))[0]?.TTL;
    const ttls = await Promise.all([renew(LEASE.ID), renew(-LEASE.ID)]);
    if (ttls.join() !== `${LEASE.TTL},0`)
      throw new Error(`${name} renews a lease and an unknown one with the TTLs ${ttls.join()}`);
  }
}

function verifyNoExit(members: readonly ClusterMember[]): void {
  const failed = members.filter((member) => !member.isRunning || member.lineWith("panic") !== undefined);
  verdicts.check(failed.length === 0, `no member panicked or exited: ${failed.length} did`);
  for (const member of failed) verdicts.report(`${member.name}: ${member.lineWith("panic") ?? member.lastLog()}`);
}

async function verifyData(members: readonly ClusterMember[], writes: SingleAttemptWrites): Promise<void> {
  const violations = await writes.violations(await agreedLeader(members));
  verdicts.check(
    violations.length === 0,
    `no write was lost or applied twice: ${violations.length} are wrong, of ${writes.acknowledged} acknowledged and ${writes.failed} failed`,
  );
  for (const violation of violations.slice(0, MAX_PRINTED_VIOLATIONS)) verdicts.report(violation);
  const agreement = await hashAgreement(members);
  verdicts.check(agreement.isEqual, `HashKV is equal everywhere ${hashText(agreement)}`);
}
