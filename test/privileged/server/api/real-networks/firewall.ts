import { spawn } from "node:child_process";
import { once } from "node:events";
import { Agent, request } from "node:http";
import { connect } from "node:net";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { etcd37 } from "#/tools/programs/etcd-binaries.ts";
import { MachineChanges } from "#/test/support/faults/machine-changes.ts";
import { RoutedNetwork } from "#/test/support/faults/routed-network.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const FORGETS_AFTER_SECONDS = 40;
const QUIET_MS = 50_000;
const DELIVERY_MS = 10_000;
const PROXY_PORT = 23_790;
const ECHO_PORT = 7;
const ECHO_SERVER = `require("net").createServer((socket) => socket.pipe(socket)).listen(${ECHO_PORT})`;

/** Quiet watches, whose clients send neither pings nor keepalive probes, must outlast a firewall's idle timeout. */
export async function checkFirewall(verdicts: Verdicts, kvorum: ServerBinary): Promise<void> {
  const servers = {
    etcd: { binary: serverBinary("etcd-3.7"), flags: [] },
    kvorum: { binary: kvorum, flags: ["--io-threads=0"] },
    threads: { binary: kvorum, flags: ["--io-threads=2"] },
  };
  await using stack = new AsyncDisposableStack();
  const changes = stack.use(new MachineChanges());
  const network = await RoutedNetwork.create(changes, [...Object.keys(servers), "proxy"]);
  await network.forgetIdleFlows(FORGETS_AFTER_SECONDS);
  const run = ([program, ...args]: readonly string[]) =>
    stack.adopt(spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] }), (child) => void child.kill("SIGKILL"));

  const members = {};
  for (const [name, options] of Object.entries(servers)) {
    const place = { host: () => network.address(name), wrapper: () => network.wrapper(name) };
    const cluster = stack.adopt(await Cluster.create({ ...options, ...place, size: 1 }), (each) => each.destroy());
    await cluster.start();
    members[name] = cluster.member(0);
  }
  const proxy = `${network.address("proxy")}:${PROXY_PORT}`;
  const proxyFlags = [`--endpoints=${members.kvorum.clientUrl}`, `--listen-addr=${proxy}`];
  run([...network.wrapper("proxy"), ...kvorum.command, "grpc-proxy", "start", ...proxyFlags]);
  run([...network.wrapper("proxy"), process.execPath, "-e", ECHO_SERVER]);

  const goWatch = (endpoint: string): Readable =>
    run([etcd37("etcdctl"), `--endpoints=${endpoint}`, "--keepalive-time=0", "watch", "--rev=1", "-w=json", "k"])
      .stdout;
  const watches = new Map([["a Go watch through grpc-proxy", collect(goWatch(proxy))]]);
  for (const [name, { clientUrl }] of Object.entries(members)) {
    watches.set(`${name}: a Go watch`, collect(goWatch(clientUrl)));
    watches.set(`${name}: a JSON watch`, collect(await jsonWatch(clientUrl)));
  }
  const deliver = async (value: string): Promise<(output: () => string) => boolean> => {
    // The harness's own connections may be forgotten too.
    const body = JSON.stringify({ key: btoa("k"), value: btoa(value) });
    for (const { clientUrl } of Object.values(members)) (await post(`${clientUrl}/v3/kv/put`, body)).resume();
    const hasEvent = (output: () => string): boolean => output().includes(btoa(value));
    const haveAll = () => [...watches.values()].every(hasEvent) || undefined;
    await waitUntil(`each watch has "${value}"`, haveAll, { timeoutMs: DELIVERY_MS }).catch(() => undefined);
    return hasEvent;
  };
  verdicts.check([...watches.values()].every(await deliver("first")), "every watch gets the first event");

  const control = stack.adopt(connect(ECHO_PORT, network.address("proxy")), (socket) => void socket.destroy());
  await once(control, "connect");
  const echoed = collect(control);
  await sleep(QUIET_MS);
  control.write("lost");
  const hasEvent = await deliver("second");
  await sleep(1000);
  verdicts.check(echoed() === "", "the firewall has forgotten a connection without keepalive");
  for (const [name, output] of watches) verdicts.check(hasEvent(output), `${name} gets an event after the quiet time`);
}

function jsonWatch(url: string): Promise<Readable> {
  return post(`${url}/v3/watch`, JSON.stringify({ create_request: { key: btoa("k"), start_revision: 1 } }));
}

/** Uses a new connection. Node's default agent would enable TCP keepalive on it. */
async function post(url: string, body: string): Promise<Readable> {
  const outgoing = request(url, { method: "POST", agent: new Agent() }).on("error", () => undefined);
  return (await once(outgoing.end(body), "response"))[0];
}

function collect(stream: Readable): () => string {
  let text = "";
  stream.on("data", (chunk) => (text += String(chunk))).on("error", () => undefined);
  return () => text;
}
