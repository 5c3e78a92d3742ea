import { spawn, type ChildProcess } from "node:child_process";
import { mkdirSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { s3GatewayBinary } from "#/tools/kubernetes/binaries.ts";
import { freePorts } from "../network/free-ports.ts";
import { waitUntil } from "../time/wait-until.ts";

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

/** A real S3 server backed by a folder. Each object is a file, which a test can inspect or corrupt. */
export class S3Gateway {
  readonly bucket = "backups";
  readonly port: number;
  readonly credentials = { accessKeyId: "kvorum", secretAccessKey: "not-a-secret" };
  readonly #folder: string;
  #child: ChildProcess | undefined;

  private constructor(folder: string, port: number) {
    this.#folder = folder;
    this.port = port;
  }

  /** Starts a server with one bucket. */
  static async start(folder: string): Promise<S3Gateway> {
    const [port = 0] = await freePorts(1);
    const gateway = new S3Gateway(folder, port);
    mkdirSync(join(folder, gateway.bucket), { recursive: true });
    await gateway.restart();
    return gateway;
  }

  /** Returns the path of the file that stores an object. */
  file(key: string): string {
    return join(this.#folder, this.bucket, key);
  }

  async restart(): Promise<void> {
    const { accessKeyId: access, secretAccessKey: secret } = this.credentials;
    const address = `127.0.0.1:${String(this.port)}`;
    const flags = ["--access", access, "--secret", secret, "--port", address, "--quiet"];
    const child = spawn(s3GatewayBinary(), [...flags, "posix", this.#folder], { stdio: "ignore" });
    running.add(child);
    child.once("exit", () => running.delete(child));
    this.#child = child;
    await waitUntil("the S3 server listens", () => canConnect(this.port));
  }

  /** Kills the server, to simulate a power failure. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    const exited = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGKILL");
    await exited;
  }
}

function canConnect(port: number): Promise<true | undefined> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(undefined));
  });
}
