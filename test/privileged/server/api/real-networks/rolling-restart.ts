import { spawn } from "node:child_process";
import { mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ClientProgram } from "#/test/bench/faults/client-program.ts";
import { failureCounts } from "#/test/bench/faults/figures.ts";
import { hasPassed, type History } from "#/test/bench/faults/history.ts";
import { safetyViolations } from "#/test/bench/faults/safety.ts";
import { storedKeys } from "#/test/bench/faults/stored-keys.ts";
import { CALLS_PER_SECOND, HOLDERS, monotonicMs } from "#/test/bench/faults/workload.ts";
import { buildDriver, driverCommand } from "#/test/bench/shared/driver.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { Crowd } from "./crowd.ts";
import { JsonClients } from "./json-clients.ts";
import { RETURN_MS, type LoadBalancer } from "./load-balancers.ts";

/** The connections that the first member has besides the load balancer's. */
const CROWD = 1000;
/** A load balancer fails the calls that it sends to a closed port before its next check. Their number varies by chance. */
const CHANCE_FAILURES = 30;

/** Restarts each member of etcd and then of Kvorum behind a load balancer, and compares what the clients notice. */
export async function checkRollingRestart(verdicts: Verdicts, kvorum: ServerBinary, balancer: LoadBalancer) {
  const program = balancer.program();
  if (!program) return void verdicts.check(process.arch !== "x64", `no package has ${balancer.name} for this CPU`);
  const etcd = await restartBehind(serverBinary("etcd-3.7"), balancer, program);
  const own = await restartBehind(kvorum, balancer, program);
  for (const kind of ["go", "json"] as const) {
    const [ours, theirs] = [own[kind], etcd[kind]];
    const compare = (figure: string, allowance: number, label: string): void => {
      const text = `${kind}: ${label}: ${ours[figure]}, and etcd ${theirs[figure]}`;
      verdicts.check(ours[figure] <= theirs[figure] + allowance, text);
    };
    const violations = ours.violations.slice(0, 5).join("; ") || "none";
    verdicts.check(ours.violations.length === 0, `${kind}: lost writes, stale reads or wrong events: ${violations}`);
    compare("unanswered", 0, "applied writes without a response");
    compare("failed", CHANCE_FAILURES, "failed calls");
    if (kind === "go") compare("lostLeases", 0, "lost leases");
    verdicts.report(`Kvorum: ${ours.summary}; etcd: ${theirs.summary}`);
  }
  verdicts.check(own.rejection === undefined, `no connection is logged as rejected ${own.rejection ?? ""}`);
}

async function restartBehind(binary: ServerBinary, balancer: LoadBalancer, program: readonly string[]) {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(mkdtempSync(join(tmpdir(), "kvorum-balancer-")), (path) =>
    rmSync(path, { recursive: true }),
  );
  const ca = await TestCA.make(folder, "ca");
  const tls = { caFile: ca.caFile, ...(await ca.issue("root", ["127.0.0.1", "localhost"])) };
  const cluster = stack.adopt(await Cluster.create({ binary, size: 3, tls }), (created) => created.destroy());
  await cluster.start();
  const { members } = cluster;
  const [authority, cert, key] = [tls.caFile, tls.certFile, tls.keyFile].map((file) => readFileSync(file));
  stack.use(await Crowd.connect(cluster.member(0).clientUrl, CROWD, { ca: authority, cert, key }));

  const [grpcPort, jsonPort] = await freePorts(2);
  const memberPorts = members.map(({ clientUrl }) => Number(new URL(clientUrl).port));
  const [command, ...args] = [...program, ...balancer.configure({ folder, grpcPort, jsonPort, memberPorts, tls })];
  const logPath = join(folder, "log");
  const child = spawn(command, args, { stdio: ["ignore", "ignore", openSync(logPath, "a")] });
  stack.defer(() => void child.kill("SIGKILL"));
  const jsonUrl = `http://127.0.0.1:${jsonPort}`;
  await waitUntil(`${balancer.name} serves`, async () => (await fetch(`${jsonUrl}/readyz`)).ok || undefined).catch(
    (cause) => {
      throw new Error(readFileSync(logPath, "utf8"), { cause });
    },
  );
  await sleep(RETURN_MS);

  await using clients = new AsyncDisposableStack();
  const flags = { endpoint: `http://127.0.0.1:${grpcPort}`, prefix: "/go/", rate: CALLS_PER_SECOND, clients: HOLDERS };
  const go = clients.use(new ClientProgram("go", driverCommand(buildDriver(), "history", flags)));
  const json = clients.use(new JsonClients(jsonUrl, "/json/"));
  const pass = async (timeMs: number): Promise<void> => {
    await go.pass(timeMs);
    await waitUntil("the JSON clients catch up", () => hasPassed(json.history, timeMs) || undefined);
  };
  await pass(monotonicMs());
  for (const member of members) {
    await member.stop();
    member.start();
    await member.ready();
    await agreedLeader(members);
    await sleep(RETURN_MS);
  }
  await pass(monotonicMs());
  await clients.disposeAsync();
  const reader = await agreedLeader(members);
  return {
    go: await judge(reader, "/go/", go.history),
    json: await judge(reader, "/json/", json.history),
    rejection: members.map((member) => member.lineWith("rejected connection on client")).find(Boolean),
  };
}

async function judge(reader: ClusterMember, prefix: string, history: History) {
  const stored = await storedKeys(reader, prefix);
  const failed = history.calls.filter(({ error }) => error !== undefined);
  const failures = failureCounts(history, { startMs: 0, endMs: Infinity });
  return {
    violations: safetyViolations(history, stored, history.calls),
    failed: failed.length,
    unanswered: failed.filter(({ kind, number }) => kind === "put" && stored.has(number)).length,
    lostLeases: history.holders.filter(({ isLeaseLost }) => isLeaseLost).length,
    summary: `${history.calls.length} calls, failures ${JSON.stringify(failures)}`,
  };
}
