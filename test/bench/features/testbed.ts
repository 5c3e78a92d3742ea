import { join } from "node:path";
import { must } from "#/server/lib/base/assert.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { LoggedProcess } from "#/test/support/processes/logged-process.ts";
import { scratchFolder, startCluster, type Contender } from "../shared/contender.ts";
import { DriverSession } from "../shared/driver-session.ts";
import { driverTlsFlags, issueCertificate } from "../shared/mutual-tls.ts";

const QUOTA_BYTES = 8 * 1024 ** 3;
/** The message that each proxy logs when it is ready. */
const READY_MESSAGES = { gateway: "ready to proxy client requests", "grpc-proxy": "started gRPC proxy" } as const;

export type ProxyKind = keyof typeof READY_MESSAGES;
type Endpoint = Pick<ClusterMember, "pid" | "clientUrl">;

/** A saved snapshot, with the member's revision and HashKV at that time. */
interface Snapshot {
  readonly file: string;
  readonly revision: number;
  readonly hash: number;
}

export interface TestbedOptions {
  readonly server: Contender;
  readonly driverProgram: string;
  readonly seed: number;
  readonly keys: number;
  /** The mean size of a value. */
  readonly valueBytes: number;
  readonly hasTls: boolean;
}

/** One filled member and its driver. Everything else is set up when the first feature needs it. */
export class Testbed {
  readonly server: Contender;
  readonly seed: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly member: ClusterMember;
  readonly driver: DriverSession;
  readonly folder: string;
  readonly cleanUp: AsyncDisposableStack;
  readonly #prepared = new Map<string, Promise<unknown>>();

  private constructor(
    { server, seed, keys, valueBytes }: TestbedOptions,
    member: ClusterMember,
    driver: DriverSession,
    cleanUp: AsyncDisposableStack,
  ) {
    this.server = server;
    this.seed = seed;
    this.keys = keys;
    this.valueBytes = valueBytes;
    this.member = member;
    this.driver = driver;
    this.folder = scratchFolder(cleanUp);
    this.cleanUp = cleanUp;
  }

  /** Starts and fills a member. `cleanUp` stops everything that the testbed starts. */
  static async start(options: TestbedOptions, cleanUp: AsyncDisposableStack): Promise<Testbed> {
    const { server, driverProgram, seed, keys, hasTls } = options;
    const tls = hasTls ? await issueCertificate(scratchFolder(cleanUp)) : undefined;
    const cluster = await startCluster(server, { size: 1, quotaBytes: QUOTA_BYTES, ...(tls && { tls }) }, cleanUp);
    const member = cluster.member(0);
    // A member that is stopped with SIGTERM writes its profile, if it has one.
    cleanUp.defer(() => member.stop());
    const flags = { endpoint: member.clientUrl, seed, keys, "value-bytes": options.valueBytes, ...driverTlsFlags(tls) };
    const driver = cleanUp.use(new DriverSession(driverProgram, "features", flags));
    await driver.run("fill");
    return new Testbed(options, member, driver, cleanUp);
  }

  /** Runs a set-up the first time that its name is given, and returns that result from then on. */
  once<T>(name: string, setUp: () => Promise<T>): Promise<T> {
    return this.#prepared.getOrInsertComputed(name, setUp) as Promise<T>;
  }

  snapshot(): Promise<Snapshot> {
    return this.once("snapshot", async () => {
      const file = join(this.folder, "snapshot.db");
      const { revision, hash } = await this.driver.run(`save ${file}`);
      return { file, revision: must(revision), hash: must(hash) };
    });
  }

  /** Returns the server's own proxy in front of the member. */
  proxy(kind: ProxyKind): Promise<Endpoint> {
    return this.once(kind, async () => {
      const address = `127.0.0.1:${String(must((await freePorts(1))[0]))}`;
      const flags = [`--listen-addr=${address}`, `--endpoints=${new URL(this.member.clientUrl).host}`];
      if (kind === "grpc-proxy") flags.push(`--advertise-client-url=${address}`, `--data-dir=${this.folder}`);
      const program = this.server.binary.command.filter((word) => !word.startsWith("--compatibility"));
      const command = [...program, kind, "start", ...flags];
      const proxy = new LoggedProcess({ name: kind, command, logPath: join(this.folder, `${kind}.log`) });
      this.cleanUp.defer(() => proxy.stop());
      proxy.start();
      await proxy.logged(READY_MESSAGES[kind]);
      return { pid: proxy.pid, clientUrl: `http://${address}` };
    });
  }

  async cpuSeconds(pid: number): Promise<number> {
    return must((await this.driver.run(`cpu ${String(pid)}`))["cpuSeconds"]);
  }

  async raftIndex(): Promise<number> {
    return must((await this.driver.run("index"))["index"]);
  }
}
