import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pause } from "../../lib/timers/pause.ts";
import { CommandError } from "../command-error.ts";
import { ownCommand } from "../own-command.ts";
import { DEV_FOLDER_VARIABLE } from "./exit-with-parent.ts";

const START_TIMEOUT_MS = 120_000;
const POLL_MS = 50;
const PROBE_TIMEOUT_MS = 2000;
const SHOWN_LOG_LINES = 5;

/** A member's name and URLs. */
export interface MemberAddress {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

/** The process of one member of `kvorum dev`. Its data directory and log are in the cluster's directory. */
export class DevMember {
  readonly address: MemberAddress;
  readonly logPath: string;
  readonly exited: Promise<unknown>;
  readonly #child: ChildProcess;

  constructor(
    address: MemberAddress,
    allAddresses: readonly MemberAddress[],
    folder: string,
    inherited: NodeJS.ProcessEnv,
  ) {
    const flags = {
      name: address.name,
      "data-dir": join(folder, address.name),
      "listen-client-urls": address.clientUrl,
      "advertise-client-urls": address.clientUrl,
      "listen-peer-urls": address.peerUrl,
      "initial-advertise-peer-urls": address.peerUrl,
      "initial-cluster": allAddresses.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(","),
    };
    const env = { ...inherited, [DEV_FOLDER_VARIABLE]: folder };
    this.address = address;
    this.logPath = join(folder, `${address.name}.log`);
    const logDescriptor = openSync(this.logPath, "a");
    const [program, ...args] = [
      ...ownCommand(),
      "etcd",
      ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    ];
    // Detach the child, so that Ctrl-C reaches only the parent, which then removes the data.
    this.#child = spawn(program, args, { env, stdio: ["pipe", logDescriptor, logDescriptor], detached: true });
    closeSync(logDescriptor);
    this.exited = once(this.#child, "exit");
  }

  async waitUntilReady(): Promise<void> {
    const deadlineMs = performance.now() + START_TIMEOUT_MS;
    while (performance.now() < deadlineMs) {
      const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
      const response = await fetch(`${this.address.clientUrl}/readyz`, { signal }).catch(() => undefined);
      if (response?.ok === true) return;
      if ((this.#child.exitCode ?? this.#child.signalCode) !== null)
        throw this.#startupError("exited before it was ready");
      await pause(POLL_MS);
    }
    throw this.#startupError(`was not ready within ${String(START_TIMEOUT_MS / 1000)} s`);
  }

  /** Kills the process. The data is about to be removed, so a graceful shutdown would save nothing. */
  kill(): void {
    this.#child.kill("SIGKILL");
  }

  #startupError(problem: string): CommandError {
    const lines = readFileSync(this.logPath, "utf8").trimEnd().split("\n").slice(-SHOWN_LOG_LINES);
    return new CommandError(`${this.address.name} ${problem}. Its log ends with:\n${lines.join("\n")}`);
  }
}
