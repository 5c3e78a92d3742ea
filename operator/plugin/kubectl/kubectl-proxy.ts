import { spawn, type ChildProcessByStdio } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { Agent } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { isatty } from "node:tty";
import type { Connection, Credentials } from "../../kube/connection.ts";
import { KubeError } from "../../kube/kube-error.ts";
import { PluginError } from "../plugin-error.ts";
import { getText } from "./get-text.ts";
import { killTree } from "./kill-tree.ts";
import type { KubectlContext } from "./kubectl-context.ts";

/**
 * The maximum length of the temporary directory's path. A Unix socket's path is limited to 104 bytes on macOS, and the
 * plugin appends 26 bytes.
 */
const MAX_FOLDER_PATH_BYTES = 70;
/** A login that takes longer than this is probably waiting for the user. */
const SLOW_LOGIN_MS = 5000;
/**
 * Matches the lines that kubectl logs for failed requests. They are hidden because the response has the same text, and
 * the plugin reports the response.
 */
const LOG_LINES = /^[EIW]\d{4} [\d:.]+ +\d+ \w+\.go:\d+\] .*\n/gm;

/**
 * Returns the standard input setting for a kubectl process. kubectl lets a login helper read standard input only if it
 * is a terminal.
 */
export const kubectlInput = (): "inherit" | "ignore" => (isatty(0) ? "inherit" : "ignore");

/**
 * A connection through `kubectl proxy`, so that kubectl itself logs in, verifies the server and chooses the HTTP proxy.
 * The proxy acts with the user's credentials, so it listens on a Unix socket in a folder that only the user can enter.
 */
export class KubectlProxy implements Connection {
  readonly server: string = "http://kubectl-proxy";
  readonly namespace: string | undefined;
  readonly #folder: string;
  readonly #agent: Agent;
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;
  readonly #exited = new AbortController();
  #isLoginInteractive = false;

  private constructor(flags: readonly string[], { server, namespace }: KubectlContext) {
    this.namespace = namespace;
    const parent = Buffer.byteLength(tmpdir()) > MAX_FOLDER_PATH_BYTES ? "/tmp" : tmpdir();
    this.#folder = mkdtempSync(join(parent, "kubectl-kvorum-"));
    const options = { keepAlive: true, socketPath: join(this.#folder, "api") };
    this.#agent = new Agent(options);
    // Other kubectl commands treat a server without a scheme as plain HTTP, but the proxy does not.
    const scheme = server && !server.includes("://") ? [`--server=http://${server}`] : [];
    const proxyArgs = [`--unix-socket=${options.socketPath}`, "--disable-filter", "--append-server-path", ...scheme];
    // The proxy stays in the plugin's process group, because a login helper may open the controlling terminal.
    this.#child = spawn("kubectl", ["proxy", ...flags, ...proxyArgs], { stdio: [kubectlInput(), "pipe", "pipe"] });
    this.#child.once("exit", () => this.#exited.abort());
    process.on("exit", this.close);
  }

  /** Starts the proxy and logs in. A login helper's messages go to `stderr`. */
  static async start(
    flags: readonly string[],
    context: KubectlContext,
    stderr: NodeJS.WritableStream,
  ): Promise<KubectlProxy> {
    const proxy = new KubectlProxy(flags, context);
    try {
      await proxy.#waitUntilListening(stderr);
      await proxy.#logIn(stderr);
      return proxy;
    } catch (error) {
      proxy.close();
      throw error;
    }
  }

  /**
   * Whether the login printed something or was slow. If so, another kubectl process may also need input from the user.
   */
  get isLoginInteractive(): boolean {
    return this.#isLoginInteractive;
  }

  credentials(): Promise<Credentials> {
    return this.#exited.signal.aborted
      ? Promise.reject(new KubeError({ kind: "Cancelled" }, "kubectl proxy has exited: run the command again"))
      : Promise.resolve({ headers: {}, tls: {}, agent: this.#agent });
  }

  /** Stops the proxy and removes its socket. */
  readonly close = (): void => {
    process.off("exit", this.close);
    this.#agent.destroy();
    killTree(this.#child);
    this.#child.stdout.destroy();
    this.#child.stderr.destroy();
    rmSync(this.#folder, { recursive: true, force: true });
  };

  /**
   * Waits until the proxy listens. Until then, its standard error is captured to explain a failure. Afterward, it is
   * shown to the user.
   */
  async #waitUntilListening(stderr: NodeJS.WritableStream): Promise<void> {
    const child = this.#child;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const fail = (reason: string): void =>
      reject(new PluginError(`kubectl cannot connect: ${reason}. Check --context and --kubeconfig`));
    const show = (text: string): void => {
      const shown = text.replaceAll(LOG_LINES, "");
      if (shown === "") return;
      this.#isLoginInteractive = true;
      stderr.write(shown);
    };
    let capturedStderr = "";
    const capture = (text: string): void => void (capturedStderr += text);
    child.stderr.setEncoding("utf8").on("data", capture);
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      if (text.includes("Starting to serve")) return resolve();
      // If the user has no credentials, kubectl prompts here for a username and a password.
      if (isatty(0)) show(text);
    });
    child.once("error", ({ message }) => fail(message));
    child.once("close", () => fail(capturedStderr.trim().replace(/^error: /, "") || "kubectl proxy has exited"));
    await promise;
    child.stderr.off("data", capture).on("data", show);
    show(capturedStderr);
  }

  /**
   * Sends the first request, which makes kubectl log in. That request has no timeout, because it may wait for the user.
   */
  async #logIn(stderr: NodeJS.WritableStream): Promise<void> {
    const timer = setTimeout(() => {
      if (!this.#isLoginInteractive) stderr.write("waiting for kubectl to log in and reach the API server\n");
      this.#isLoginInteractive = true;
    }, SLOW_LOGIN_MS);
    const { status, text } = await getText(this, "/version", this.#exited.signal)
      .catch((error: unknown) => ({ status: 500, text: `kubectl proxy failed (${(error as Error).message})` }))
      .finally(() => clearTimeout(timer));
    // The API server's errors are JSON, and the next request reports them. kubectl's own errors are plain text.
    if (status === 500 && !text.startsWith("{"))
      throw new PluginError(`kubectl cannot connect: ${text.trim()}. Check --context and --kubeconfig`);
  }
}
