import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { MachineChanges } from "#/test/support/faults/machine-changes.ts";
import { RoutedNetwork } from "#/test/support/faults/routed-network.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";

export const HOSTS = ["a", "b", "c"] as const;
export type Host = (typeof HOSTS)[number];
export const ECHO_PORT = 2379;

/** Responds to all input with its host's name. It has a short accept queue, and closes its port on SIGUSR2. */
const SERVER = `
  const server = require("node:net").createServer((socket) => {
    socket.on("error", () => {}).on("data", () => socket.write(process.argv[1]));
  });
  server.listen({ port: ${String(ECHO_PORT)}, backlog: 4 }, () => console.log("listening"));
  process.on("SIGUSR2", () => server.close());
`;

/** Three machines in network namespaces, each with a server that stands in for a member. They need root. */
export interface EchoMachines {
  readonly network: RoutedNetwork;
  readonly servers: Readonly<Record<Host, ChildProcess>>;
  readonly endpoints: readonly string[];
}

/** Creates machines that are removed at the end of the test. */
export async function echoMachines(): Promise<EchoMachines> {
  const changes = new MachineChanges();
  atEnd(() => changes[Symbol.asyncDispose]());
  const network = await RoutedNetwork.create(changes, HOSTS);
  const start = async (host: Host): Promise<ChildProcess> => {
    const [program, ...args] = [...network.wrapper(host), process.execPath, "-e", SERVER, host];
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
    await once(child.stdout, "data");
    return child;
  };
  const [a, b, c] = await Promise.all([start("a"), start("b"), start("c")]);
  const endpoints = HOSTS.map((host) => `${network.address(host)}:${String(ECHO_PORT)}`);
  return { network, servers: { a, b, c }, endpoints };
}

/** A client's connection to one of those servers, through a gateway. */
export class EchoClient {
  /** Resolves with the time at which the connection has closed. */
  readonly closed: Promise<number>;
  readonly #socket: Socket;

  constructor(port: number) {
    const socket = connect(port, "127.0.0.1").on("error", () => undefined);
    atEnd(() => socket.destroy());
    this.closed = new Promise((resolve) => socket.resume().once("close", () => resolve(performance.now())));
    this.#socket = socket;
  }

  /** Returns the name of the host that responds, or "closed". */
  ask(): Promise<string> {
    const response = new Promise<string>((resolve) => this.#socket.once("data", (name) => resolve(String(name))));
    this.#socket.write("?");
    return Promise.race([response, this.closed.then(() => "closed")]);
  }
}

/** Opens three connections in turn, and returns the distinct hosts that they have reached, in alphabetical order. */
export async function reachedHosts(port: number): Promise<string> {
  const hosts = new Set<string>();
  for (const _ of HOSTS) hosts.add(await new EchoClient(port).ask());
  return [...hosts].toSorted().join();
}
