import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { ServerBinary } from "../members/server-binary.ts";
import { LoggedProcess } from "../processes/logged-process.ts";
import { freePorts } from "./free-ports.ts";

/** The flag with which the manual runs the gateway. */
export const SILENCE_FLAG = "--silence-timeout=2s";
/** The message that the gateway logs when it has found a dead machine. */
export const DEATH_MESSAGE = "closing the connections to a silent machine";

/** An `etcd gateway` on loopback. It is killed if this process exits. */
export class GatewayProcess extends LoggedProcess {
  readonly port: number;

  private constructor(command: readonly string[], port: number) {
    super({ name: "the gateway", command, logPath: join(mkdtempSync(join(tmpdir(), "kvorum-gateway-")), "log") });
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
    gateway.start();
    await gateway.logged("ready to proxy client requests");
    return gateway;
  }

  /** Starts a gateway that notices the dead machines among these endpoints. */
  static probing(binary: ServerBinary, endpoints: readonly string[]): Promise<GatewayProcess> {
    return GatewayProcess.start(binary, [`--endpoints=${endpoints.join()}`, SILENCE_FLAG]);
  }

  url(scheme: "http" | "https" = "http"): string {
    return `${scheme}://127.0.0.1:${String(this.port)}`;
  }

  /** Returns the number of log lines that contain the text. */
  count(text: string): number {
    return this.log.split("\n").filter((line) => line.includes(text)).length;
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    rmSync(dirname(this.logPath), { recursive: true, force: true });
  }
}
