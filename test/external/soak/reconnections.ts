import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";
import type { ClientTls } from "#/server/client/client-tls.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { withCleanups } from "#/test/support/harness/lifetime.ts";
import { mebibytes } from "#/test/support/processes/process-stats.ts";
import { checkLevelsOff, sampleProcess, type ProcessSample } from "./process-sample.ts";
import { RelayedCluster } from "./relayed-cluster.ts";
import { ShortLivedCredentials } from "./short-lived-credentials.ts";
import { startArchiver } from "./soak-archivers.ts";
import { PATIENT, repeatRounds, type SoakContext, type SoakPart } from "./soak-part.ts";
import { SteadyClient } from "./steady-client.ts";

const MIN_ROUNDS = 15;
const CUTS_PER_ROUND = 8;
/** The least time between two cuts. The archiver needs half a second to open its next watch. */
const CUT_INTERVAL_MS = 700;
/** The number of new clients of each proxy between two cuts. */
const VISITORS = 4;
/** The gateway holds so little for a connection that the usual allowance would hide a leak of all its sockets. */
const GATEWAY_GROWTH = { heapBytes: 400 * 1024 };

/** An archiver and both proxies lose all their connections again and again: to the member, the store and the clients. */
export const reconnections: SoakPart = {
  name: "reconnections",
  minutes: 2,
  run: (context) => withCleanups(() => run(context)),
};

async function run(context: SoakContext): Promise<void> {
  const { verdicts, folder, durationMs } = context;
  const credentials = await ShortLivedCredentials.create(folder, durationMs + 86_400_000);
  const cluster = new RelayedCluster(context, credentials);
  await cluster.start(1, []);
  const archiver = await startArchiver(context, cluster, "s3");
  const proxies = [await cluster.startProxy("gateway"), await cluster.startProxy("grpc-proxy")];
  const files = credentials.tlsOf("client");
  const tls = { ca: readFileSync(files.caFile), cert: readFileSync(files.certFile), key: readFileSync(files.keyFile) };
  const steady = await Promise.all(proxies.map(({ name, url }) => SteadyClient.start(name, { endpoints: [url], tls })));
  const work = async (): Promise<number> => Math.max(...(await Promise.all(steady.map((client) => client.work()))));
  const measured = [archiver, ...proxies].map(({ name, pid }) => ({ name, pid, samples: [] as ProcessSample[] }));
  let visits = 0;
  const rounds = await repeatRounds({ durationMs, minRounds: MIN_ROUNDS }, async () => {
    for (let cut = 0; cut < CUTS_PER_ROUND; cut++) {
      const pace = sleep(CUT_INTERVAL_MS);
      await work();
      const urls = proxies.flatMap(({ url }) => Array.from({ length: VISITORS }, () => url));
      const visitors = await Promise.all(urls.map((url) => visit(url, tls, `visitor-${String(visits++)}`)));
      await pace;
      cluster.cutConnections();
      for (const visitor of visitors) visitor.close();
    }
    await archiver.archived(await work());
    for (const { pid, samples } of measured) samples.push(await sampleProcess(folder, pid));
    return `heap: ${measured.map(({ name, samples }) => `${name} ${mebibytes(samples.at(-1)?.heapBytes ?? 0)}`).join(", ")}`;
  });
  verdicts.report(
    `all connections were cut ${String(rounds * CUTS_PER_ROUND)} times, and ${String(visits)} clients came and went`,
  );
  for (const { name, samples } of measured)
    checkLevelsOff(verdicts, name, samples, name === "gateway" ? GATEWAY_GROWTH : {});
}

/** Connects a new client that writes a new key, and leaves a watch and a keepalive stream open. */
async function visit(url: string, tls: ClientTls, name: string): Promise<Client> {
  const client = new Client({ endpoints: [url], tls });
  const key = bytes(name);
  const { ID } = await client.lease.leaseGrant({ TTL: 120n }, PATIENT);
  const { header } = await client.kv.put({ key, lease: ID }, PATIENT);
  const [watch, keepAlive] = [client.watch.watch(PATIENT), client.lease.leaseKeepAlive(PATIENT)];
  await watch.send({ requestUnion: { case: "createRequest", value: { key, startRevision: header?.revision ?? 0n } } });
  await keepAlive.send({ ID });
  await Promise.all([watch, keepAlive].map((stream) => stream[Symbol.asyncIterator]().next()));
  return client;
}
