import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { OPERATOR_NODE_FLAGS } from "#/tools/build/launcher.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { FakeCall } from "#/test/support/fake-kube/fake-kube.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { mebibytes, processCpuSeconds, processMemory } from "#/test/support/processes/process-stats.ts";
import { parseNumber, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { SimulatedKubernetes } from "./simulated-kubernetes.ts";

const values = suiteCommand(
  "operator-idle",
  `Measures the cost of an idle operator. A real operator process manages many three-member clusters. It bootstraps
them on an API server in memory, with pods and members that are simulated behind real sockets, and is then left alone. Prints
API calls and calls to members a minute, CPU and memory; the API server must not be written to. Build first (npm run build).`,
)
  .option("--clusters <n>", "clusters of three members", parseNumber, 50)
  .option("--plain", "clusters without TLS", false)
  .option("--seconds <n>", "duration of the measurement", parseNumber, 130)
  .option(
    "--built <folder>",
    'the build to run; "source": the sources as they are, which costs memory',
    join(repositoryRoot, "dist"),
  )
  .option("--flags <flags>", "Node's flags, with commas between", OPERATOR_NODE_FLAGS.join(","))
  .parse()
  .opts();

const { clusters, seconds } = values;
const BOOTSTRAP_TIMEOUT_MS = 600_000;
/**
 * The wait before the measurement, so that late Events, such as the last update of an Event series, have been written.
 */
const SETTLE_MS = 20_000;

const verdicts = new Verdicts();
const simulated = new SimulatedKubernetes();
const { kube, objects, members } = simulated;

async function requestHeapBytes(child: ChildProcess): Promise<number> {
  return new Promise((done) => {
    child.once("message", (message) => done((message as { heapBytes: number }).heapBytes));
    child.send("tell");
  });
}

/** Formats how often each name occurred per minute, most frequent first. */
function formatRates(names: readonly string[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts]
    .toSorted(([, left], [, right]) => right - left)
    .map(([name, count]) => `${perMinute(count)} ${name}`);
}

function describeCall({ verb, resource }: FakeCall): string {
  return `${verb} ${resource.split("/").at(-1) ?? ""}`;
}

function perMinute(count: number): string {
  return ((count * 60) / seconds).toFixed(1);
}

/** Checks whether a call is a write. Lease writes are excluded, because the operator renews its lease continuously. */
function isNonLeaseWrite(call: FakeCall): boolean {
  return kube.writes.includes(call) && !call.resource.endsWith("/leases");
}

async function waitForBootstrap(): Promise<void> {
  const startMs = performance.now();
  await waitUntil("all clusters are bootstrapped", () => (simulated.isBootstrapped ? true : undefined), {
    timeoutMs: BOOTSTRAP_TIMEOUT_MS,
    everyMs: 200,
  });
  const writes = kube.writes.filter(isNonLeaseWrite).length;
  const time = ((performance.now() - startMs) / 1000).toFixed(1);
  verdicts.report(`${String(clusters)} clusters of three are bootstrapped in ${time} s, with ${String(writes)} writes`);
}

async function measureIdleCost(child: ChildProcess): Promise<void> {
  const pid = child.pid ?? 0;
  await sleep(SETTLE_MS);
  const memoryBefore = processMemory(pid);
  const cpuBefore = processCpuSeconds(pid);
  const [firstCall, firstMemberCall] = [kube.calls.length, members.calls.length];
  await sleep(seconds * 1000);
  const calls = kube.calls.slice(firstCall);
  const memberCalls = members.calls.slice(firstMemberCall);
  const { rss, anonymous } = processMemory(pid);
  const cpu = processCpuSeconds(pid) - cpuBefore;
  console.log(`API calls a minute: ${perMinute(calls.length)}`);
  for (const rate of formatRates(calls.map(describeCall))) console.log(`  ${rate}`);
  console.log(`calls to members a minute: ${perMinute(memberCalls.length)}`);
  for (const rate of formatRates(memberCalls)) console.log(`  ${rate}`);
  console.log(`CPU: ${((cpu * 1000) / seconds).toFixed(1)} ms a second`);
  console.log(
    `memory: ${mebibytes(rss)} resident, ${mebibytes(anonymous)} of it anonymous; ${mebibytes(memoryBefore.rss)} before`,
  );
  console.log(`live objects: ${mebibytes(await requestHeapBytes(child))}`);
  const writes = calls.filter(isNonLeaseWrite);
  verdicts.check(
    memberCalls.filter((name) => name === "memberList").length >= clusters,
    "the operator kept polling the clusters",
  );
  verdicts.check(writes.length === 0, `nothing was written but the lease (${String(writes.length)} other writes)`);
  verdicts.check(!calls.some(({ verb }) => verb === "list"), "nothing was listed again");
}

await verdicts.conclude(async () => {
  for (let index = 0; index < clusters; index++) {
    const name = `db-${String(index)}`;
    objects.create(
      "clusters",
      etcdCluster({ replicas: 3, storage: { size: "10Gi" }, ...(values.plain && PLAIN) }, name),
    );
  }
  await using running = simulated;
  const child = await running.start({ built: values.built, nodeFlags: values.flags.split(",") });
  await waitForBootstrap();
  await measureIdleCost(child);
});
