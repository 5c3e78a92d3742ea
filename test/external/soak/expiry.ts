import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";
import { errorChainMessages } from "#/tools/error-chain-messages.ts";
import type { ClientTls } from "#/test/support/clients/etcd-client.ts";
import { atEnd, withCleanups } from "#/test/support/harness/lifetime.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { ExpiringOperator } from "./expiring-operator.ts";
import { RelayedCluster } from "./relayed-cluster.ts";
import { ShortLivedCredentials } from "./short-lived-credentials.ts";
import { startArchiver } from "./soak-archivers.ts";
import { PATIENT, repeatRounds, type SoakContext, type SoakPart } from "./soak-part.ts";
import { SteadyClient } from "./steady-client.ts";

const RENEWAL_INTERVAL_MS = 12_000;
/** The lifetime of certificates and ServiceAccount tokens. A client may take ten seconds to notice a renewal. */
const LIFETIME_MS = 40_000;
const JWT_SECONDS = 8;
const MIN_ROUNDS = 4;
const USER = { name: "root", password: "soak" };

/** A kind of work that needs credentials. It rejects if it cannot be done. */
type Work = readonly [description: string, run: () => Promise<unknown>];

/**
 * Certificates and tokens really expire, and are renewed in their files. After each expiry all connections are cut, so
 * a program that still uses the old ones cannot work. No process is restarted.
 */
export const expiry: SoakPart = { name: "expiry", minutes: 2, run: (context) => withCleanups(() => run(context)) };

async function run(context: SoakContext): Promise<void> {
  const { verdicts, folder, durationMs } = context;
  const startMs = performance.now();
  const credentials = await ShortLivedCredentials.create(folder, LIFETIME_MS);
  const operator = new ExpiringOperator(credentials);
  keepRenewing(async () => operator.renew(await credentials.renew(LIFETIME_MS)));
  const cluster = new RelayedCluster(context, credentials);
  const works = await startServerSide(context, cluster);
  await operator.start();
  works.push(["the operator scales its cluster", () => operator.work()]);
  // The first round waits until everything that a program can have read at its start has expired.
  let generation = credentials.expiriesMs.length - 1;
  const failures = new Map<string, string>();
  const remainingMs = durationMs - (performance.now() - startMs);
  const rounds = await repeatRounds({ durationMs: remainingMs, minRounds: MIN_ROUNDS }, async () => {
    const expiresMs = credentials.expiriesMs[generation] ?? 0;
    await sleep(Math.max(0, expiresMs + 1000 - Date.now()));
    cluster.cutConnections();
    for (const [description, work] of works.filter(([name]) => !failures.has(name)))
      await work().catch((error: unknown) =>
        failures.set(description, errorChainMessages(error).join("\n  because: ")),
      );
    generation = credentials.expiriesMs.findIndex((ms) => ms > Date.now());
    return `${String(generation)} generations of credentials have expired`;
  });
  for (const [description] of works) {
    const failure = failures.get(description);
    verdicts.check(
      failure === undefined,
      `${description} after each of ${String(rounds)} expiries${failure ? `: ${failure}` : ""}`,
    );
  }
}

function keepRenewing(renew: () => Promise<void>): void {
  const stop = new AbortController();
  const renewing = (async () => {
    while (!stop.signal.aborted) {
      await renew();
      await sleep(RENEWAL_INTERVAL_MS, undefined, { signal: stop.signal }).catch(() => undefined);
    }
  })();
  atEnd(() => (stop.abort(), renewing));
}

/** Starts three members with JWTs, a proxy, two archivers and the clients. */
async function startServerSide(context: SoakContext, cluster: RelayedCluster): Promise<Work[]> {
  const secretFile = join(context.folder, "jwt-secret");
  writeFileSync(secretFile, randomBytes(32).toString("hex"));
  const jwt = `jwt,sign-method=HS256,priv-key=${secretFile},ttl=${String(JWT_SECONDS)}s`;
  await cluster.start(3, [`--auth-token=${jwt}`, "--bcrypt-cost=4"]);
  await enableAuth(cluster);
  const proxy = await cluster.startProxy("grpc-proxy");
  const archivers = [await startArchiver(context, cluster, "s3"), await startArchiver(context, cluster, "azure")];
  const tls = cluster.credentials.tlsOf("client");
  const targets = [...cluster.endpoints.map((url, index) => [`member ${String(index)}`, url]), [proxy.name, proxy.url]];
  const works: Work[] = [];
  let revision = 0;
  for (const [name = "", url = ""] of targets) {
    const client = await SteadyClient.start(name, { endpoints: [url], tls, user: USER });
    works.push([
      `a client of ${name} writes, watches and keeps its lease`,
      async () => (revision = await client.work()),
    ]);
  }
  for (const path of ["/metrics", "/proxy/health"])
    works.push([
      `${proxy.name} serves ${path}`,
      () => waitUntil(`GET ${path}`, () => fetchPage(proxy.url + path, tls)),
    ]);
  for (const archiver of archivers)
    works.push([`${archiver.name} stores the writes`, () => archiver.archived(revision)]);
  return works;
}

async function enableAuth({ endpoints, credentials }: RelayedCluster): Promise<void> {
  const client = new Client({ endpoints, tls: credentials.tlsOf("archiver") });
  atEnd(() => client.close());
  await client.auth.userAdd(USER, PATIENT);
  await client.auth.userGrantRole({ user: USER.name, role: "root" }, PATIENT);
  await client.auth.authEnable({}, PATIENT);
}

/** Fetches a page on a new connection. Rejects unless the status is 200. */
async function fetchPage(url: string, { caFile, certFile, keyFile }: ClientTls): Promise<string> {
  const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => readFileSync(file));
  const request = get(url, { ca, cert, key, agent: false, signal: AbortSignal.timeout(30_000) });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`status ${String(response.statusCode)}: ${body}`);
  return body;
}
