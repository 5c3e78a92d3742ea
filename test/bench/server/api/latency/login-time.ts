import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { Auth } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster } from "#/test/support/members/cluster.ts";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";

const values = suiteCommand(
  "login-time",
  `Logs in to Kvorum and to etcd in turn while other processes keep every core busy. The target for Kvorum's median is twice etcd's.`,
)
  .addOption(serverOption())
  .parse()
  .opts();
const binary = serverBinary(values.server);

const LOGINS = 21;
const MAX_RATIO = 2;
const BUSY_PROCESSES_PER_CORE = 2;
const TIMEOUT_MS = 60_000;
const ROOT = { name: "root", password: "secret" };

const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  const clusters = [await startWithAuth(binary), await startWithAuth(serverBinary("etcd"))];
  // Each busy process also exits by itself, in case this process is killed.
  const busyProcesses = Array.from({ length: BUSY_PROCESSES_PER_CORE * availableParallelism() }, () =>
    spawn(process.execPath, ["-e", "while (performance.now() < 300_000);"], { stdio: "ignore" }),
  );
  try {
    const logins: Login[][] = [[], []];
    for (let round = 0; round < LOGINS; round++) {
      for (const [index, cluster] of clusters.entries()) logins[index]?.push(await logIn(cluster));
    }
    const tokens = new Set(logins[0]?.map(({ token }) => token).filter((token) => token !== ""));
    verdicts.check(tokens.size === LOGINS, `${String(LOGINS)} logins returned ${String(tokens.size)} different tokens`);
    const times = logins.map((samples) => samples.map(({ tookMs }) => tookMs));
    const [medianMs = NaN, etcdMedianMs = NaN] = times.map(
      (samples) => samples.toSorted((a, b) => a - b)[(LOGINS - 1) / 2],
    );
    const ratio = medianMs / etcdMedianMs;
    verdicts.report(`first login: ${times.map(([first]) => `${String(first?.toFixed(0))} ms`).join(" and ")}`);
    verdicts.checkFigure(
      ratio <= MAX_RATIO,
      `median login: ${binary.name} ${medianMs.toFixed(0)} ms, etcd ${etcdMedianMs.toFixed(0)} ms, ratio ${ratio.toFixed(2)}`,
    );
  } finally {
    for (const child of busyProcesses) child.kill("SIGKILL");
    for (const cluster of clusters) await cluster.destroy();
  }
});

async function startWithAuth(server: ServerBinary): Promise<Cluster> {
  const cluster = await Cluster.create({ binary: server, size: 1 });
  await cluster.start();
  const { client } = cluster.member(0);
  await client.call(Auth.method.userAdd, ROOT, TIMEOUT_MS);
  await client.call(Auth.method.userGrantRole, { user: "root", role: "root" }, TIMEOUT_MS);
  await client.call(Auth.method.authEnable, {}, TIMEOUT_MS);
  return cluster;
}

interface Login {
  readonly token: string;
  readonly tookMs: number;
}

async function logIn(cluster: Cluster): Promise<Login> {
  const startMs = performance.now();
  const { token } = await cluster.member(0).client.call(Auth.method.authenticate, ROOT, TIMEOUT_MS);
  return { token, tookMs: performance.now() - startMs };
}
