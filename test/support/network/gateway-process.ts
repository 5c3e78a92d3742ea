import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import type { ServerBinary } from "../members/server-binary.ts";
import { waitUntil } from "../time/wait-until.ts";
import { freePorts } from "./free-ports.ts";

/** The flag with which the manual runs the gateway. */
export const SILENCE_FLAG = "--silence-timeout=2s";
/** The message that the gateway logs when it has found a dead machine. */
export const DEATH_MESSAGE = "closing the connections to a silent machine";

/** An `etcd gateway` on loopback. It is killed if this process exits. */
export class GatewayProcess implements AsyncDisposable {
  readonly port: number;
  /** The output so far. */
  log = "";
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;

  private constructor([program = "", ...args]: readonly string[], port: number) {
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (this.log += String(chunk)));
    const kill = (): void => void child.kill("SIGKILL");
    process.on("exit", kill);
    this.#closed = once(child, "close").finally(() => process.off("exit", kill));
    this.#child = child;
    this.port = port;
  }

  /** Starts a server's gateway on a free port, and waits until it listens. `wrapper` is a prefix for its command. */
  static async start(
    { command }: ServerBinary,
    flags: readonly string[],
    wrapper: readonly string[] = [],
  ): Promise<GatewayProcess> {
    const [port = 0] = await freePorts(1);
    const program = command.filter((word) => !word.startsWith("--compatibility"));
    const listenFlag = `--listen-addr=127.0.0.1:${String(port)}`;
    const gateway = new GatewayProcess([...wrapper, ...program, "gateway", "start", listenFlag, ...flags], port);
    await gateway.logged("ready to proxy client requests");
    return gateway;
  }

  /** Starts a gateway that notices the dead machines among these endpoints. */
  static probing(binary: ServerBinary, endpoints: readonly string[]): Promise<GatewayProcess> {
    return GatewayProcess.start(binary, [`--endpoints=${endpoints.join()}`, SILENCE_FLAG]);
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  url(scheme: "http" | "https" = "http"): string {
    return `${scheme}://127.0.0.1:${String(this.port)}`;
  }

  /** Returns the number of log lines that contain the text. */
  count(text: string): number {
    return this.log.split("\n").filter((line) => line.includes(text)).length;
  }

  /** Waits until the log contains the text. Rejects if the gateway exits first. */
  async logged(text: string): Promise<void> {
    const isLogged = (): boolean => this.log.includes(text);
    await waitUntil(`the gateway logs "${text}"`, () => isLogged() || this.#child.exitCode !== null || undefined);
    if (!isLogged()) throw new Error(`the gateway exited: ${this.log}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }
}
