import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EtcdClient, type ClientTls } from "../clients/etcd-client.ts";
import { freePorts } from "../network/free-ports.ts";
import type { ServerBinary } from "./server-binary.ts";
import { etcdBinary, run } from "./etcd-binaries.ts";
import { waitUntil } from "../time/wait-until.ts";
import { LoggedProcess } from "../processes/logged-process.ts";

/** The message that a member logs when an exception aborts a request, a stream or a connection. */
const BUG_LOG_MESSAGE = "internal error while serving a client";
/** The message that a server logs when it is ready for clients. The text is etcd's. */
const READY_LOG_MESSAGE = "ready to serve client requests";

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

/** The name and the URLs of a member. */
export interface MemberAddresses {
  readonly name: string;
  readonly clientUrl: string;
  /** The URL at which other members reach this one. */
  readonly peerUrl: string;
  /** The URL on which the member listens for peers. It differs from `peerUrl` if a proxy sits in between. */
  readonly listenPeerUrl: string;
}

interface MemberOptions extends MemberAddresses {
  /** The folder for the log. */
  readonly folder: string;
  /** The default is `data` in `folder`. */
  readonly dataDir?: string;
  /** The certificate of the member's `client`. */
  readonly tls?: ClientTls | undefined;
}

interface EtcdFlagOptions extends MemberOptions {
  /** The command that comes before the flags. */
  readonly server: readonly string[];
  /** The default is the member alone. */
  readonly initialCluster?: readonly InitialMember[];
  /** These come last, so they override the other flags. */
  readonly flags?: readonly string[];
}

type InitialMember = Pick<MemberAddresses, "name" | "peerUrl">;

/** One server process with its ports and files, which stay the same across restarts. */
export class ClusterMember extends LoggedProcess {
  readonly folder: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly listenPeerUrl: string;
  readonly client: EtcdClient;

  constructor(options: MemberOptions & { readonly command: readonly string[] }) {
    const { name, folder, command } = options;
    super({ name, command, logPath: join(folder, "log"), env: serverEnvironment(command) });
    this.folder = folder;
    this.dataDir = options.dataDir ?? join(folder, "data");
    this.clientUrl = options.clientUrl;
    this.peerUrl = options.peerUrl;
    this.listenPeerUrl = options.listenPeerUrl;
    this.client = new EtcdClient(options.clientUrl, options.tls);
    mkdirSync(folder, { recursive: true });
  }

  /** Configures a member whose server gets its name, data directory and URLs through etcd's flags. */
  static withEtcdFlags(options: EtcdFlagOptions): ClusterMember {
    const { name, clientUrl, listenPeerUrl, peerUrl, folder, dataDir = join(folder, "data") } = options;
    const { server, initialCluster = [options], flags = [] } = options;
    const command = [
      server,
      ["--name", name, "--data-dir", dataDir],
      ["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
      ["--listen-peer-urls", listenPeerUrl, "--initial-advertise-peer-urls", peerUrl],
      initialClusterFlag(initialCluster),
      flags,
    ].flat();
    return new ClusterMember({ ...options, command });
  }

  /** Waits until the member is ready to serve clients. */
  ready(timeoutMs?: number): Promise<void> {
    return this.logged(READY_LOG_MESSAGE, timeoutMs);
  }

  /** Runs real etcdctl against this member, and returns its output. */
  etcdctl(...args: readonly string[]): string {
    return run(etcdBinary("etcdctl"), ["--endpoints", this.clientUrl, ...args]);
  }

  /** Kills the process and closes the client. The files stay. */
  async discard(): Promise<void> {
    await this.kill();
    this.client.close();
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
    for (const [index, addresses] of allAddresses.entries())
      cluster.#members.push(cluster.#createMember(addresses, allAddresses, "new", options.firstBinaries?.[index]));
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
    joinCluster: (peerUrl: string) => Promise<readonly InitialMember[]>,
    { dead, binary }: { readonly dead?: ClusterMember | undefined; readonly binary?: ServerBinary | undefined } = {},
  ): Promise<ClusterMember> {
    const allocated = await this.#allocateAddresses();
    const addresses = dead ? { ...allocated, listenPeerUrl: dead.listenPeerUrl, peerUrl: dead.peerUrl } : allocated;
    const others = await joinCluster(addresses.peerUrl);
    const member = this.#createMember(addresses, [...others, addresses], "existing", binary);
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
   * logged an internal error.
   */
  async destroy(keepFiles = false): Promise<void> {
    await Promise.all(this.#members.map((member) => member.discard()));
    try {
      assertNoInternalError(this.#members);
    } finally {
      if (keepFiles) console.log(`files are kept in ${this.folder}`);
      else rmSync(this.folder, { recursive: true, force: true });
    }
  }

  async #allocateAddresses(): Promise<MemberAddresses> {
    const { isTls = false, tls, advertisedPeerPort } = this.#options;
    const index = this.#nextMemberIndex++;
    const name = `m${String(index)}`;
    const host = this.#options.host?.(name) ?? "127.0.0.1";
    const hasTls = isTls || tls !== undefined;
    const addresses = await freeAddresses(name, { host, hasClientTls: hasTls, hasPeerTls: hasTls });
    if (!advertisedPeerPort) return addresses;
    const { protocol, port } = new URL(addresses.listenPeerUrl);
    const advertised = await advertisedPeerPort(index, Number(port));
    return { ...addresses, peerUrl: `${protocol}//${host}:${String(advertised)}` };
  }

  #createMember(
    addresses: MemberAddresses,
    initialCluster: readonly InitialMember[],
    state: "new" | "existing",
    binary = this.#options.binary,
  ): ClusterMember {
    const { flags: extraFlags = [], isTls = false, tls, wrapper } = this.#options;
    const folder = join(this.folder, addresses.name);
    const server = [...(wrapper?.({ name: addresses.name, folder }) ?? []), ...binary.command];
    const flags = [
      ["--initial-cluster-state", state],
      isTls ? ["--auto-tls", "--peer-auto-tls"] : [],
      tls ? tlsFlags(tls) : [],
      extraFlags,
    ].flat();
    return ClusterMember.withEtcdFlags({ ...addresses, folder, server, initialCluster, flags, tls });
  }
}

/** Starts stopped members together, and waits until each is ready. */
export async function startAll(members: readonly ClusterMember[], timeoutMs?: number): Promise<void> {
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready(timeoutMs)));
}

/** Returns URLs with free ports for a member. */
export async function freeAddresses(
  name: string,
  { host = "127.0.0.1", hasClientTls = false, hasPeerTls = false } = {},
): Promise<MemberAddresses> {
  const [clientPort, peerPort] = await freePorts(2);
  const clientUrl = `${hasClientTls ? "https" : "http"}://${host}:${String(clientPort)}`;
  const peerUrl = `${hasPeerTls ? "https" : "http"}://${host}:${String(peerPort)}`;
  return { name, clientUrl, peerUrl, listenPeerUrl: peerUrl };
}

export function initialClusterFlag(members: readonly InitialMember[]): string {
  return `--initial-cluster=${members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",")}`;
}

/** Throws if a member has logged an internal error, because client retries may have hidden that error from the test. */
export function assertNoInternalError(members: readonly ClusterMember[]): void {
  const bugs = members.flatMap((member) => member.lineWith(BUG_LOG_MESSAGE) ?? []);
  if (bugs.length > 0) throw new Error(`members logged internal errors:\n${bugs.join("\n")}`);
}

function tlsFlags({ caFile, certFile, keyFile }: ClientTls): readonly string[] {
  const flags = ["--cert-file", certFile, "--key-file", keyFile, "--trusted-ca-file", caFile, "--client-cert-auth"];
  return [...flags, ...flags.map((flag) => flag.replace(/^--/, "--peer-"))];
}

/**
 * Returns the harness's environment without the `ETCD_` variables, which a server would read as its own configuration.
 */
function serverEnvironment(command: readonly string[]): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD_"));
  // etcd and older releases only warn about this variable. A server refuses it beside its flag.
  const threads = !command.some((word) => word.startsWith("--io-threads")) && process.env["KVORUM_IO_THREADS"];
  return { UV_THREADPOOL_SIZE: "20", ...(threads && { ETCD_IO_THREADS: threads }), ...Object.fromEntries(inherited) };
}
