import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { RESOLVE_EVERY_MS } from "#/server/api/proxy/tcp/remote-resolver.ts";
import { CLIENTS, type RoutedNetwork } from "#/test/support/faults/routed-network.ts";
import { checkFigure } from "#/test/support/harness/check-figure.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { DEATH_MESSAGE, GatewayProcess, SILENCE_FLAG } from "#/test/support/network/gateway-process.ts";
import { NameServer } from "#/test/support/network/name-server.ts";
import { ECHO_PORT, EchoClient, echoMachines, HOSTS, reachedHosts } from "./echo-machines.ts";

const TIMEOUT_MS = 2000;
/** The gateway needs 0.3 s more than its timeout, and the harness needs a moment to cut a link. */
const VERDICT_MS = TIMEOUT_MS + 500;
/** A time in which a wrong verdict would have come. */
const LONG_MS = 2 * TIMEOUT_MS;

async function startGateway(flags: readonly string[], wrapper?: readonly string[]): Promise<GatewayProcess> {
  const gateway = await GatewayProcess.start(serverBinary("source"), flags, wrapper);
  atEnd(() => gateway[Symbol.asyncDispose]());
  return gateway;
}

/** Starts the machines and a gateway, with one client on each machine. */
async function connected(flags: readonly string[] = [SILENCE_FLAG]) {
  const machines = await echoMachines();
  const gateway = await startGateway([`--endpoints=${machines.endpoints.join()}`, ...flags]);
  const clients: EchoClient[] = [];
  for (const host of HOSTS) {
    clients.push(new EchoClient(gateway.port));
    expect(await clients.at(-1)!.ask()).toBe(host);
  }
  // The first probes.
  await sleep(1000);
  const askAll = async (): Promise<string> => (await Promise.all(clients.map((client) => client.ask()))).join();
  return { ...machines, gateway, first: clients[0]!, askAll };
}

/** Cuts the gateway off from these hosts. Returns an upper bound of the cut's length. */
async function cutFor(network: RoutedNetwork, hosts: readonly string[], lengthMs: number): Promise<number> {
  const startMs = performance.now();
  await network.cut(CLIENTS, hosts);
  await sleep(startMs + lengthMs - performance.now());
  await network.reconnect();
  return performance.now() - startMs;
}

async function vanishes(network: RoutedNetwork, client: EchoClient, timeoutMs = TIMEOUT_MS): Promise<void> {
  const beforeMs = performance.now();
  await network.cut("a", [CLIENTS]);
  const elapsedMs = (await client.closed) - beforeMs;
  checkFigure(elapsedMs < timeoutMs - TIMEOUT_MS + VERDICT_MS, `the client is reset after ${elapsedMs.toFixed()} ms`);
}

async function usesSoon(gateway: GatewayProcess, hosts: string): Promise<void> {
  const startMs = performance.now();
  await expect.poll(() => reachedHosts(gateway.port), { interval: 250 }).toBe(hosts);
  const elapsedMs = performance.now() - startMs;
  checkFigure(elapsedMs < 10_000, `new clients reach ${hosts} after ${elapsedMs.toFixed()} ms`);
}

test("a machine that vanishes loses its clients, the others keep theirs, and it gets new ones when it returns", async () => {
  const { network, gateway, first, askAll } = await connected();
  const gone = vanishes(network, first);
  await sleep(500);
  // The gateway dials the dead machine for this client, and then tries the next one.
  expect(await new EchoClient(gateway.port).ask()).toBe("b");
  await gone;
  expect([await askAll(), await reachedHosts(gateway.port)]).toEqual(["closed,b,c", "b,c"]);
  await network.reconnect();
  await usesSoon(gateway, "a,b,c");
  expect([DEATH_MESSAGE, "deactivated endpoint", '"activated"'].map((text) => gateway.count(text))).toEqual([1, 1, 1]);
});

test.each([2000, 4000])("with a timeout of %i ms, a slightly shorter cut closes nothing", async (timeoutMs) => {
  const { network, gateway, first, askAll } = await connected([`--silence-timeout=${String(timeoutMs)}ms`]);
  for (const hosts of [["a"], HOSTS, ["a"]]) {
    const lengthMs = await cutFor(network, hosts, timeoutMs - 150);
    await sleep(1000);
    // A busy machine can stretch the cut beyond the timeout.
    if (lengthMs >= timeoutMs && gateway.count(DEATH_MESSAGE) > 0) return checkFigure(false, "the cut was too long");
    expect(await askAll()).toBe("a,b,c");
  }
  await vanishes(network, first, timeoutMs);
});

test("a gateway that reaches no member closes nothing, even after its keepalives have begun", async () => {
  const { network, gateway, askAll } = await connected();
  // Node's own keepalive settings would end an idle connection after 25 s.
  await cutFor(network, HOSTS, 27_000);
  await sleep(LONG_MS);
  expect([await askAll(), gateway.count('"warn"')]).toEqual(["a,b,c", 0]);
});

test("a gateway that was paused closes nothing", async () => {
  const { gateway, askAll } = await connected();
  process.kill(gateway.pid, "SIGSTOP");
  await sleep(LONG_MS);
  process.kill(gateway.pid, "SIGCONT");
  await sleep(1000);
  expect([await askAll(), gateway.count('"warn"')]).toEqual(["a,b,c", 0]);
});

test("a paused member with a full accept queue gets no new clients, and keeps its own until it vanishes", async () => {
  const { network, servers, gateway, first, askAll } = await connected();
  const fillQueue = async (count: number): Promise<void> => {
    servers.a.kill("SIGSTOP");
    await expect.poll(() => gateway.count("connection attempts get no answer")).toBe(count);
  };
  await fillQueue(1);
  await sleep(LONG_MS);
  expect(await reachedHosts(gateway.port)).toBe("b,c");
  servers.a.kill("SIGCONT");
  expect(await askAll()).toBe("a,b,c");
  await usesSoon(gateway, "a,b,c");
  await fillQueue(2);
  await vanishes(network, first);
});

test("a draining member gets no new clients, and keeps its own until it vanishes", async () => {
  const { network, servers, gateway, first, askAll } = await connected();
  servers.a.kill("SIGUSR2");
  await gateway.logged("connection refused");
  await sleep(LONG_MS);
  expect([await askAll(), await reachedHosts(gateway.port)]).toEqual(["a,b,c", "b,c"]);
  await vanishes(network, first);
});

test("without the flag, a machine that vanishes keeps its clients", async () => {
  const { network, askAll } = await connected([]);
  await cutFor(network, ["a"], LONG_MS);
  expect(await askAll()).toBe("a,b,c");
});

test("a member may lack its name at the start, lose it before it vanishes, and return under a new address", async () => {
  const { network } = await echoMachines();
  const addresses: Record<string, string> = { "other.test": network.address("b") };
  const { wrapper } = await NameServer.start({ srv: {}, a: addresses });
  const endpoints = ["moving.test", "other.test"].map((name) => `https://${name}:${String(ECHO_PORT)}`);
  const gateway = await startGateway([`--endpoints=${endpoints.join()}`, SILENCE_FLAG], wrapper);
  expect(await reachedHosts(gateway.port)).toBe("b");
  addresses["moving.test"] = network.address("a");
  await usesSoon(gateway, "a,b");
  let client = new EchoClient(gateway.port);
  if ((await client.ask()) !== "a") client = new EchoClient(gateway.port);
  delete addresses["moving.test"];
  // A failing name server can give the same answer, so the address stays while it serves.
  await sleep(RESOLVE_EVERY_MS + 1000);
  expect([await client.ask(), await reachedHosts(gateway.port)]).toEqual(["a", "a,b"]);
  await vanishes(network, client);
  await usesSoon(gateway, "b");
  addresses["moving.test"] = network.address("c");
  await usesSoon(gateway, "b,c");
});

test.each([[[SILENCE_FLAG]], [[]]])("with the flags %j, the gateway follows its endpoints file", async (flags) => {
  const { endpoints } = await echoMachines();
  const file = join(tempFolder(), "member-endpoints");
  writeFileSync(file, endpoints[0]!);
  const gateway = await startGateway([`--endpoints-file=${file}`, ...flags]);
  const client = new EchoClient(gateway.port);
  expect(await client.ask()).toBe("a");
  writeFileSync(file, endpoints.join());
  await usesSoon(gateway, "a,b,c");
  writeFileSync(file, endpoints[2]!);
  await usesSoon(gateway, "c");
  writeFileSync(file, gateway.url());
  await gateway.logged("should not resolve to the gateway listen addr");
  expect([await client.ask(), await reachedHosts(gateway.port)]).toEqual(["a", "c"]);
});
