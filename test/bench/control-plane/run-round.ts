import { must } from "#/server/lib/base/assert.ts";
import { STORE_FLAGS } from "#/test/external/server/api/control-plane/start-control-plane.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import type { StepResult } from "../shared/comparison.ts";
import { scratchFolder, startCluster, type Contender } from "../shared/contender.ts";
import { perOperation } from "../shared/cpu-usage.ts";
import { usedBytes } from "../shared/disk.ts";
import { DisturbanceMeter } from "../shared/disturbance-meter.ts";
import { issueCertificate } from "../shared/mutual-tls.ts";
import { supervise } from "../shared/supervise.ts";
import { increase, type Counters } from "./counters.ts";
import { MIX, TOTAL } from "./layout.ts";
import type { Options } from "./options.ts";
import { PHASES } from "./phases.ts";
import { callCount, callMix, parseStoreCalls } from "./store-calls.ts";
import { StoreMeter } from "./store-meter.ts";
import { requestFigures, writeMix } from "./store-requests.ts";
import { Testbed } from "./testbed.ts";
import { verifyFinalState, verifyNoFailedCall } from "./verify-round.ts";

/** The flags that kubeadm passes to etcd, apart from addresses and files. */
export const KUBEADM_FLAGS: readonly string[] = [
  ...STORE_FLAGS,
  "--snapshot-count=10000",
  "--feature-gates=InitialCorruptCheck=true",
];
/** The default, which kubeadm keeps. */
const QUOTA_BYTES = 2 * 1024 ** 3;

/** Starts a store and a control plane, measures the phases, checks the outcome and removes both. */
export async function* runRound(options: Options, server: Contender, verdicts: Verdicts): AsyncGenerator<StepResult> {
  await using cleanUp = new AsyncDisposableStack();
  const { cluster, metricsUrls, ...store } = await startStore(server, options.members, cleanUp);
  const { members, endpoints } = cluster;
  const planeOptions = { ...store, storeUrls: endpoints, compactionMs: 1000 * options.compactEverySeconds };

  using machine = new DisturbanceMeter();
  using meter = new StoreMeter(members);
  const { testbed, results, requests } = await measurePhases(options, server, members, () =>
    Testbed.start(planeOptions, options.sizes.nodes, cleanUp),
  );
  const { figures, usages } = meter.read();
  const disturbance = machine.read();
  const diskMib = members.reduce((sum, { dataDir }) => sum + usedBytes(dataDir), 0) / members.length / 1024 ** 2;
  const calls = await readStoreCalls(metricsUrls);

  verifyNoFailedCall(verdicts, requests, calls);
  await verifyFinalState(verdicts, testbed, cluster, options.sizes);
  results.push(
    {
      step: TOTAL,
      figures: { ...figures, ...perOperation(usages, callCount(calls)), ...requestFigures(requests), diskMib },
    },
    { step: MIX, figures: { ...callMix(calls), ...writeMix(requests) } },
  );
  // All steps share one disturbance, so that a repeat replaces the phases together with their total.
  for (const result of results) yield { ...result, disturbance };
}

async function startStore(server: Contender, size: number, cleanUp: AsyncDisposableStack) {
  const folder = scratchFolder(cleanUp);
  const storeTls = await issueCertificate(folder);
  const metricsUrls = (await freePorts(size)).map((port) => `http://127.0.0.1:${String(port)}`);
  const memberFlags = metricsUrls.map((url) => [`--listen-metrics-urls=${url}`]);
  const layout = { size, tls: storeTls, quotaBytes: QUOTA_BYTES, memberFlags };
  const cluster = await startCluster({ ...server, flags: [...KUBEADM_FLAGS, ...server.flags] }, layout, cleanUp);
  // A member that is killed writes no CPU profile.
  for (const member of cluster.members) cleanUp.defer(() => member.stop());
  return { cluster, metricsUrls, folder, storeTls };
}

async function measurePhases(
  options: Options,
  { label }: Contender,
  members: readonly ClusterMember[],
  start: () => Promise<Testbed>,
): Promise<{ testbed: Testbed; results: StepResult[]; requests: Counters }> {
  const results: StepResult[] = [];
  let testbed: Testbed | undefined;
  let requests: Counters = [];
  for (const { name, run } of PHASES) {
    console.log(`  ${name}`);
    using meter = new StoreMeter(members);
    await supervise(`${name}, ${label}`, members, async () => run((testbed ??= await start()), options));
    const { figures } = meter.read();
    const before = requests;
    requests = await must(testbed).storeRequests();
    results.push({ step: name, figures: { ...figures, ...requestFigures(increase(before, requests)) } });
  }
  return { testbed: must(testbed), results, requests };
}

async function readStoreCalls(metricsUrls: readonly string[]): Promise<Counters> {
  const pages = await Promise.all(metricsUrls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
  return pages.flatMap((page) => parseStoreCalls(page));
}
