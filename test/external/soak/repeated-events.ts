import { must } from "#/server/lib/base/assert.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import type { Cluster } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { addAbsentLearner, addPassingVoter, pauseLeader, reloadFiles, rotateLeader } from "./cluster-events.ts";
import { repeatConnections, repeatLeases, repeatLogins, repeatSnapshots, repeatWatches } from "./grpc-events.ts";
import { repeatFailedHandshakes, repeatJsonCalls, repeatScrapes } from "./http-events.ts";
import { checkLevelsOff, sampleProcess, sampleText, type ProcessSample } from "./process-sample.ts";
import {
  APP_USER,
  createSecuredCluster,
  enableAuth,
  TENANTS,
  withClient,
  type SecuredCluster,
} from "./secured-cluster.ts";
import { PATIENT, repeatRounds, type SoakContext, type SoakPart } from "./soak-part.ts";

const MIN_ROUNDS = 15;
/** The compiler's feedback in each thread, and the cache of certificate chains, still grow after a short warm-up. */
const ALLOWED_GROWTH = { heapBytes: 1.5 * 1024 * 1024, bufferBytes: 4 * 1024 * 1024, nativeBytes: 24 * 1024 * 1024 };
/** The events that take seconds occur once in this many rounds. */
const SLOW_EVENT_ROUNDS = 5;

/** Repeats everything that clients and administrators do to three members, which never restart. */
export function repeatedEvents(name: string, ioThreads: number): SoakPart {
  return {
    name,
    minutes: 3,
    async run(context) {
      const secured = await createSecuredCluster(context, ioThreads);
      try {
        await secured.cluster.start();
        await withClient(secured.cluster.member(0), { tls: secured.root }, enableAuth);
        await soak(secured, context);
      } finally {
        await secured.cluster.destroy(context.keep);
      }
    },
  };
}

async function soak(secured: SecuredCluster, { verdicts, folder, durationMs }: SoakContext): Promise<void> {
  const { cluster } = secured;
  const series = cluster.members.map((member) => ({ member, samples: [] as ProcessSample[] }));
  const rounds = await repeatRounds({ durationMs, minRounds: MIN_ROUNDS, restShare: 0.5 }, async (round) => {
    await runRound(secured, round);
    for (const { member, samples } of series) samples.push(await sampleProcess(folder, member.pid));
    return `m0 has ${sampleText(must(series[0]?.samples.at(-1)))}`;
  });
  verdicts.report(`${String(rounds)} rounds, up to term ${String(await termOf(cluster))}`);
  for (const { member, samples } of series) checkLevelsOff(verdicts, member.name, samples, ALLOWED_GROWTH);
  const agreement = await hashAgreement(cluster.members);
  verdicts.check(agreement.isEqual, `HashKV is equal everywhere ${hashText(agreement)}`);
}

async function runRound(secured: SecuredCluster, round: number): Promise<void> {
  const { cluster } = secured;
  await reloadFiles(secured, round);
  await addAbsentLearner(cluster);
  if (round % SLOW_EVENT_ROUNDS === 1) await addPassingVoter(cluster);
  await (round % SLOW_EVENT_ROUNDS === 3 ? pauseLeader(cluster) : rotateLeader(cluster));
  for (const [index, member] of cluster.members.entries()) {
    const serial = round * cluster.members.length + index;
    const visit = { secured, member, serial, prefix: `${TENANTS}${String(serial)}/` };
    await Promise.all([
      repeatConnections(visit),
      repeatFailedHandshakes(visit),
      repeatJsonCalls(visit),
      repeatScrapes(visit),
    ]);
    await withClient(member, { tls: secured.anonymous, user: APP_USER }, async (client) => {
      await Promise.all([repeatWatches(client, visit), repeatLeases(client, visit)]);
    });
    await withClient(member, { tls: secured.root }, async (root) => {
      await repeatLogins(root, visit);
      await repeatSnapshots(root, visit);
      const { header } = await root.maintenance.status({}, PATIENT);
      await root.kv.compact({ revision: header?.revision, physical: true }, PATIENT);
      if (index === round % cluster.members.length) await root.maintenance.defragment({}, PATIENT);
    });
  }
  if (round % SLOW_EVENT_ROUNDS === 4) await waitForLeasesToExpire(secured);
}

/** Each election renews all leases, as in etcd, so they would pile up if every round were shorter than their TTL. */
async function waitForLeasesToExpire({ cluster, root }: SecuredCluster): Promise<void> {
  await withClient(cluster.member(0), { tls: root }, async ({ lease }) => {
    const areGone = async () => (await lease.leaseLeases({}, PATIENT)).leases.length === 0 || undefined;
    await waitUntil("the abandoned leases expire", areGone, { everyMs: 500, ...PATIENT });
  });
}

async function termOf({ members }: Cluster): Promise<bigint> {
  return (await (await agreedLeader(members)).client.status(PATIENT.timeoutMs)).raftTerm;
}
