import { setTimeout as sleep } from "node:timers/promises";
import { bytes, EtcdClient } from "../support/clients/etcd-client.ts";
import { parseNumber, serverOption, suiteCommand } from "../support/harness/suite-command.ts";
import { Cluster } from "../support/members/cluster.ts";
import { serverBinary } from "../support/members/server-binary.ts";
import { GatewayProcess, SILENCE_FLAG } from "../support/network/gateway-process.ts";
import { mebibytes, processCpuSeconds, processMemory } from "../support/processes/process-stats.ts";
import { median } from "./shared/summary.ts";
import { formatNumber, markdownTable } from "./shared/table.ts";

const values = suiteCommand(
  "gateway-cost",
  `Measures what a gateway on loopback costs in front of three members: the latency that it adds to a get, its memory, and the
CPU time of an idle gateway and of the members that it probes. etcd 3.7's gateway runs for comparison.`,
)
  .option("--calls <n>", "the timed gets on each path", parseNumber, 10_000)
  .option("--connections <n>", "the open connections, about as many as a kube-apiserver has", parseNumber, 150)
  .option("--seconds <n>", "duration of each idle period", parseNumber, 30)
  .addOption(serverOption())
  .parse()
  .opts();

const KEY = "key";
const binary = serverBinary(values.server);
const cluster = await Cluster.create({ binary, size: 3 });
try {
  await cluster.start();
  await cluster.member(0).client.put(KEY, "x".repeat(1024));
  const rows = [
    await measure("etcd 3.7", "etcd-3.7", []),
    await measure("Kvorum", values.server, []),
    await measure(`Kvorum with ${SILENCE_FLAG}`, values.server, [SILENCE_FLAG]),
  ];
  const labels = ["Direct get, µs", "Added, µs", "Resident", "Anonymous", "Idle CPU, %", "Idle CPU of a member, %"];
  console.log(markdownTable(["Gateway", ...labels], rows));
} finally {
  await cluster.destroy();
}

async function measure(label: string, server: string, flags: readonly string[]): Promise<readonly string[]> {
  const endpointsFlag = `--endpoints=${cluster.endpoints.join()}`;
  await using gateway = await GatewayProcess.start(serverBinary(server), [endpointsFlag, ...flags]);
  using stack = new DisposableStack();
  const connect = async (): Promise<EtcdClient> => {
    const client = stack.adopt(new EtcdClient(gateway.url()), (each) => each.close());
    await timeGetUs(client);
    return client;
  };
  // The gateway sends its first connection to the first member.
  const [direct, forwarded] = [cluster.member(0).client, await connect()];
  for (let count = 1; count < values.connections; count++) await connect();
  const [directUs, forwardedUs]: [number[], number[]] = [[], []];
  for (let count = 0; count < values.calls; count++) {
    directUs.push(await timeGetUs(direct));
    forwardedUs.push(await timeGetUs(forwarded));
  }
  const { rss, anonymous } = processMemory(gateway.pid);
  const idle = await idlePercents([gateway.pid, ...cluster.members.map(({ pid }) => pid)]);
  const latencies = [median(directUs), median(forwardedUs) - median(directUs)].map(formatNumber);
  return [
    label,
    ...latencies,
    mebibytes(rss),
    mebibytes(anonymous),
    formatNumber(idle[0]!),
    formatNumber(median(idle.slice(1))),
  ];
}

async function timeGetUs(client: EtcdClient): Promise<number> {
  const startMs = performance.now();
  await client.range({ key: bytes(KEY), serializable: true });
  return (performance.now() - startMs) * 1000;
}

/** Returns the share of a core that each process uses while no client calls. */
async function idlePercents(pids: readonly number[]): Promise<readonly number[]> {
  const before = pids.map(processCpuSeconds);
  await sleep(values.seconds * 1000);
  return pids.map((pid, index) => (100 * (processCpuSeconds(pid) - before[index]!)) / values.seconds);
}
