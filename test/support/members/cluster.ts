import { spawn, type ChildProcess } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EtcdClient, type ClientTls } from "../clients/etcd-client.ts";
import { freePorts } from "../network/free-ports.ts";
import type { ServerBinary } from "./server-binary.ts";
import { waitUntil } from "../time/wait-until.ts";

/** The message that a member logs when an exception aborts a request, a stream or a connection. */
const BUG_LOG_MESSAGE = "internal error while serving a client";
/** The message that a server logs when it is ready for clients. The text is etcd's. */
const READY_LOG_MESSAGE = "ready to serve client requests";
const READY_TIMEOUT_MS = 120_000;

/** The server processes that are still running. They are killed when the harness exits. */
const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

export interface ClusterOptions {
  readonly binary: ServerBinary;
  /** The binaries of the first members, if they differ from `binary`. */
  readonly firstBinaries?: readonly ServerBinary[];
  readonly size: number;
  /** Extra flags for every member. They come after the flags that the cluster sets. */
  readonly flags?: readonly string[];
  /** Whether the members generate their own certificates for clients and peers. */
  readonly isTls?: boolean;
  /**
   * A certificate to use instead of generated ones, on both sides of every connection. Members reject clients and peers
   * that have no certificate from its CA.
   */
  readonly tls?: ClientTls;
  /**
   * Returns a prefix for the server's command, such as a tracer. It receives the member's name and folder, so that each
   * member's wrapper can write its own files.
   */
  readonly wrapper?: (member: { readonly name: string; readonly folder: string }) => readonly string[];
  /** Returns the address on which a member listens. The default is 127.0.0.1. */
  readonly host?: (name: string) => string;
  /** Returns the port at which other members reach a member, so that a proxy can sit in front of its peer port. */
  readonly advertisedPeerPort?: (index: number, peerPort: number) => Promise<number> | number;
}

/** One server process with its ports and files, which stay the same across restarts. */
export class ClusterMember {
  readonly name: string;
  readonly folder: string;
  readonly clientUrl: string;
  /** The URL at which other members reach this one. */
  readonly peerUrl: string;
  /** The URL on which the member listens for peers. It differs from `peerUrl` if a proxy sits in between. */
  readonly listenPeerUrl: string;
  readonly client: EtcdClient;
  #command: readonly string[];
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #exit: number | NodeJS.Signals | undefined;
  #logStartOffset = 0;

  constructor(options: {
    readonly name: string;
    readonly folder: string;
    readonly clientUrl: string;
    readonly peerUrl: string;
    readonly listenPeerUrl: string;
    readonly command: readonly string[];
    readonly tls?: ClientTls | undefined;
  }) {
    this.name = options.name;
    this.folder = options.folder;
    this.clientUrl = options.clientUrl;
    this.peerUrl = options.peerUrl;
    this.listenPeerUrl = options.listenPeerUrl;
    this.#command = options.command;
    this.client = new EtcdClient(options.clientUrl, options.tls);
    mkdirSync(this.folder, { recursive: true });
  }

  get dataDir(): string {
    return join(this.folder, "data");
  }

  get logPath(): string {
    return join(this.folder, "log");
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** The exit code or signal of the last process that exited. */
  get exit(): number | NodeJS.Signals | undefined {
    return this.#exit;
  }

  /** The server's process ID. Throws if the server is not running. */
  get pid(): number {
    const pid = this.#child?.pid;
    if (pid === undefined) throw new Error(`${this.name} is not running`);
    return pid;
  }

  /**
   * Starts the process with extra flags for this run, and appends its output to the log file. Use `ready` to wait until
   * it serves clients.
   */
  start(...flags: readonly string[]): void {
    if (this.#child) throw new Error(`${this.name} is already running`);
    const log = openSync(this.logPath, "a");
    this.#logStartOffset = statSync(this.logPath).size;
    const [program = "", ...args] = this.#command;
    const child = spawn(program, [...args, ...flags], { stdio: ["ignore", log, log], env: serverEnvironment() });
    closeSync(log);
    this.#child = child;
    running.add(child);
    this.#exited = new Promise((resolve) => {
      const onExit = (): void => {
        running.delete(child);
        if (this.#child === child) this.#child = undefined;
        resolve();
      };
      child.once("exit", (code, signal) => {
        this.#exit = code ?? signal ?? undefined;
        onExit();
      });
      child.once("error", onExit);
    });
  }

  /** Replaces the first word of the command for later starts, as an upgrade or a rollback does. */
  useProgram(program: string): void {
    this.#command = this.#command.with(0, program);
  }

  /** Waits until the member is ready to serve clients. */
  async ready(timeoutMs = READY_TIMEOUT_MS): Promise<void> {
    await this.logged(READY_LOG_MESSAGE, timeoutMs);
  }

  /** Waits until the current process has logged the text. Fails immediately if the process exits. */
  async logged(text: string, timeoutMs = READY_TIMEOUT_MS): Promise<void> {
    const needle = Buffer.from(text);
    let position = this.#logStartOffset;
    const found = await waitUntil(
      `${this.name} logs "${text}"`,
      () => {
        // Read the log before checking the process, because an exit after the text was logged is not a failure.
        const newOutput = readFrom(this.logPath, position);
        if (newOutput.includes(needle)) return "found";
        position += Math.max(0, newOutput.length - needle.length);
        return this.#child ? undefined : "ended";
      },
      { timeoutMs, everyMs: 2 },
    );
    if (found === "ended") throw new Error(`${this.name} exited:\n${this.lastLog()}`);
  }

  /** Returns the first log line that contains the text. */
  lineWith(text: string): string | undefined {
    const log = existsSync(this.logPath) ? readFileSync(this.logPath) : Buffer.alloc(0);
    const index = log.indexOf(text);
    if (index < 0) return undefined;
    const end = log.indexOf("\n", index);
    return log.toString("utf8", log.lastIndexOf("\n", index) + 1, end < 0 ? log.length : end);
  }

  /** Returns the last lines of the log, for error messages. */
  lastLog(lines = 15): string {
    return readFileSync(this.logPath, "utf8").trimEnd().split("\n").slice(-lines).join("\n");
  }

  /** Kills the process with SIGKILL and waits until it has exited. */
  async kill(): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.#exited;
  }

  /** Shuts the process down gracefully, and kills it if that takes longer than the timeout. */
  async stop(timeoutMs = 60_000): Promise<void> {
    const child = this.#child;
    child?.kill("SIGTERM");
    const timer = setTimeout(() => child?.kill("SIGKILL"), timeoutMs);
    await this.#exited;
    clearTimeout(timer);
  }

  /** Waits until the process exits on its own. */
  async ended(): Promise<void> {
    await this.#exited;
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    this.#child?.kill(name);
  }
}

/** A cluster whose members run on this machine. Their files are in a folder that is removed with the cluster. */
export class Cluster {
  readonly folder: string;
  readonly #options: ClusterOptions;
  readonly #members: ClusterMember[] = [];
  #nextMemberIndex = 0;

  private constructor(options: ClusterOptions) {
    this.#options = options;
    this.folder = mkdtempSync(join(tmpdir(), `kvorum-${options.binary.name.replaceAll("/", "-")}-`));
  }

  /** Configures a cluster without starting it. Call `start` to run it. */
  static async create(options: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(options);
    const allAddresses = [];
    for (let i = 0; i < options.size; i++) allAddresses.push(await cluster.#allocateAddresses());
    const initialCluster = allAddresses.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
    for (const [index, addresses] of allAddresses.entries())
      cluster.#members.push(cluster.#createMember(addresses, initialCluster, "new", options.firstBinaries?.[index]));
    return cluster;
  }

  /** The members that have not been removed. */
  get members(): readonly ClusterMember[] {
    return this.#members;
  }

  get endpoints(): readonly string[] {
    return this.#members.map((member) => member.clientUrl);
  }

  /** The endpoints in the format of etcd's command-line tools. */
  get endpointsFlag(): string {
    return this.endpoints.map((url) => url.replace(/^https?:\/\//, "")).join(",");
  }

  member(index: number): ClusterMember {
    const member = this.#members[index];
    if (!member) throw new Error(`there is no member ${String(index)}`);
    return member;
  }

  /** Starts the members that are not running, and waits until all members are ready. */
  async start(): Promise<void> {
    for (const member of this.#members) if (!member.isRunning) member.start();
    await Promise.all(this.#members.map((member) => member.ready()));
  }

  /**
   * Configures a new member for a running cluster. `joinCluster` receives the new member's peer URL, adds the member to
   * the cluster, and returns the other members, whose URLs go into `--initial-cluster`. The new member can reuse the
   * peer URL of a dead member, or run a different binary.
   */
  async add(
    joinCluster: (peerUrl: string) => Promise<readonly { readonly name: string; readonly peerUrl: string }[]>,
    { dead, binary }: { readonly dead?: ClusterMember | undefined; readonly binary?: ServerBinary | undefined } = {},
  ): Promise<ClusterMember> {
    const allocated = await this.#allocateAddresses();
    const addresses = dead ? { ...allocated, listenPeerUrl: dead.listenPeerUrl, peerUrl: dead.peerUrl } : allocated;
    const others = await joinCluster(addresses.peerUrl);
    const initialCluster = [...others, addresses].map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
    const member = this.#createMember(addresses, initialCluster, "existing", binary);
    this.#members.push(member);
    return member;
  }

  /** Stops tracking a member that was removed from the cluster. Its files stay. */
  forget(member: ClusterMember): void {
    this.#members.splice(this.#members.indexOf(member), 1);
  }

  /** Waits for a member that reports itself as the leader, and returns it. */
  leader(timeoutMs = 60_000): Promise<ClusterMember> {
    return waitUntil(
      "there is a leader",
      async () => {
        for (const member of this.#members) {
          const status = member.isRunning ? await member.client.status(1000).catch(() => undefined) : undefined;
          if (status?.header && status.leader !== 0n && status.leader === status.header.memberId) return member;
        }
        return undefined;
      },
      { timeoutMs },
    );
  }

  /**
   * Kills all members and removes their files, unless `keepFiles` keeps them for inspection. Rejects if a member has
   * logged an internal error, because client retries may have hidden that error from the test.
   */
  async destroy(keepFiles = false): Promise<void> {
    await Promise.all(this.#members.map((member) => member.kill()));
    for (const member of this.#members) member.client.close();
    const bugs = this.#members.flatMap((member) => member.lineWith(BUG_LOG_MESSAGE) ?? []);
    if (keepFiles) console.log(`files are kept in ${this.folder}`);
    else rmSync(this.folder, { recursive: true, force: true });
    if (bugs.length > 0) throw new Error(`members logged internal errors:\n${bugs.join("\n")}`);
  }

  async #allocateAddresses() {
    const scheme = this.#options.isTls === true || this.#options.tls ? "https" : "http";
    const [clientPort = 0, peerPort = 0] = await freePorts(2);
    const index = this.#nextMemberIndex++;
    const advertised = (await this.#options.advertisedPeerPort?.(index, peerPort)) ?? peerPort;
    const name = `m${String(index)}`;
    const host = this.#options.host?.(name) ?? "127.0.0.1";
    return {
      name,
      clientUrl: `${scheme}://${host}:${String(clientPort)}`,
      listenPeerUrl: `${scheme}://${host}:${String(peerPort)}`,
      peerUrl: `${scheme}://${host}:${String(advertised)}`,
    };
  }

  #createMember(
    addresses: { name: string; clientUrl: string; listenPeerUrl: string; peerUrl: string },
    initialCluster: string,
    state: "new" | "existing",
    binary = this.#options.binary,
  ): ClusterMember {
    const { name, clientUrl, listenPeerUrl, peerUrl } = addresses;
    const { flags = [], isTls = false, tls, wrapper } = this.#options;
    const folder = join(this.folder, name);
    const memberFlags = [
      ["--name", name, "--data-dir", join(folder, "data")],
      ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ["--listen-peer-urls", listenPeerUrl, "--initial-advertise-peer-urls", peerUrl],
      ["--initial-cluster", initialCluster, "--initial-cluster-state", state],
      isTls ? ["--auto-tls", "--peer-auto-tls"] : [],
      tls ? tlsFlags(tls) : [],
    ].flat();
    const command = [...(wrapper?.({ name, folder }) ?? []), ...binary.command, ...memberFlags, ...flags];
    return new ClusterMember({ name, folder, clientUrl, peerUrl, listenPeerUrl, command, tls });
  }
}

function tlsFlags({ caFile, certFile, keyFile }: ClientTls): readonly string[] {
  const flags = ["--cert-file", certFile, "--key-file", keyFile, "--trusted-ca-file", caFile, "--client-cert-auth"];
  return [...flags, ...flags.map((flag) => flag.replace(/^--/, "--peer-"))];
}

/**
 * Returns the harness's environment without the `ETCD_` variables, which a server would read as its own configuration.
 */
function serverEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD_"));
  // etcd and older releases only warn about this variable.
  const threads = process.env["KVORUM_IO_THREADS"];
  return { UV_THREADPOOL_SIZE: "20", ...(threads && { ETCD_IO_THREADS: threads }), ...Object.fromEntries(inherited) };
}

function readFrom(path: string, position: number): Buffer {
  const file = openSync(path, "r");
  try {
    const buffer = Buffer.alloc(Math.max(0, statSync(path).size - position));
    return buffer.subarray(0, readSync(file, buffer, 0, buffer.length, position));
  } finally {
    closeSync(file);
  }
}
