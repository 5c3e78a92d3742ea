import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { Agent, clientContext, LEASE_ID } from "./agent.ts";
import { reportedMemoryLimit, SMALL_MEMORY_MIB } from "#/test/support/processes/reported-memory-limit.ts";

const CONTROLLER_HOST = "127.0.0.2";
const REFUSAL = "refusing new ones. To allow more, raise the memory limit";
/** More would only make handshakes time out on a busy machine. */
const CONCURRENT_ARRIVALS = 100;
const SLOWLY = { timeout: 120_000, interval: 250 };

const ownHost = (index: number): string => `127.1.${String(Math.floor(index / 250))}.${String(1 + (index % 250))}`;
const served = (agents: readonly Agent[]): number => agents.filter(({ isServed }) => isServed).length;
const cuts = (agents: readonly Agent[]): number => agents.reduce((sum, agent) => sum + agent.cuts, 0);

/** Starts a member with 256 MiB that serves a controller with 20 connections. */
async function startWithController() {
  const ca = await TestCA.make(tempFolder(), "good");
  const tls = { caFile: ca.caFile, ...(await ca.issue("member", ["127.0.0.1", "localhost"])) };
  const metricsUrl = `http://127.0.0.1:${String((await freePorts(1))[0])}`;
  const cluster = await startCluster({
    binary: serverBinary("kvorum"),
    size: 1,
    tls,
    flags: [`--listen-metrics-urls=${metricsUrl}`],
    wrapper: () => reportedMemoryLimit(SMALL_MEMORY_MIB),
  });
  const member = cluster.member(0);
  await member.client.call(Lease.method.leaseGrant, { ID: LEASE_ID, TTL: 600n }, 60_000);
  const context = clientContext(tls);
  const arrive = async (count: number, hostOf: (index: number) => string): Promise<readonly Agent[]> => {
    const agents: Agent[] = [];
    for (let index = 0; index < count; index++) {
      agents.push(new Agent(member.clientUrl, hostOf(index), context));
      await agents.at(-CONCURRENT_ARRIVALS)?.firstAttempt.promise;
    }
    await Promise.all(agents.map(({ firstAttempt }) => firstAttempt.promise));
    return agents;
  };
  const controller = await arrive(20, () => CONTROLLER_HOST);
  return { member, metricsUrl, controller, arrive };
}

test("a member with 256 MiB serves 900 agents beside its controller", async () => {
  const { member, controller, arrive } = await startWithController();
  const agents = await arrive(900, ownHost);
  expect([cuts(controller), cuts(agents), served(agents), member.lineWith(REFUSAL)]).toEqual([0, 0, 900, undefined]);
});

test.each([
  ["their own hosts", ownHost],
  ["the controller's host", () => CONTROLLER_HOST],
])("of too many agents from %s, the last are refused until others leave, and probes pass", async (_, hostOf) => {
  const { member, metricsUrl, controller, arrive } = await startWithController();
  const agents = await arrive(1100, hostOf);
  await member.logged(REFUSAL);
  expect(served(agents)).toBeGreaterThan(900);
  await sleep(5000);
  expect([cuts(controller), cuts(agents)]).toEqual([0, 0]);
  expect((await fetch(`${metricsUrl}/livez`)).status).toBe(200);
  const metrics = await (await fetch(`${metricsUrl}/metrics`)).text();
  expect(seriesValue(metrics, "kvorum_client_connections_refused_total")).toBeGreaterThan(0);
  const administrator = await arrive(2, () => "127.0.0.1");
  expect(served(administrator)).toBe(2);

  const [admitted, refused] = [agents.filter(({ isServed }) => isServed), agents.filter(({ isServed }) => !isServed)];
  for (const agent of admitted.slice(0, 300)) agent.stop();
  await expect.poll(() => served(refused), SLOWLY).toBe(refused.length);
  expect(cuts(controller)).toBe(0);
});

test("a host that has filled the member with connections does not lock out other hosts", async () => {
  const { member, controller, arrive } = await startWithController();
  await arrive(1000, () => "127.0.0.3");
  await member.logged(REFUSAL);
  const agents = await arrive(300, ownHost);
  expect([cuts(controller), cuts(agents), served(agents)]).toEqual([0, 0, 300]);
});
