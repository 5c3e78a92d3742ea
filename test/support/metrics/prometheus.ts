import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../network/free-ports.ts";
import { waitUntil } from "../time/wait-until.ts";

const SCRAPE_EVERY = "1s";
/** How often rules are evaluated. */
const EVALUATE_EVERY = "5s";

/** The result of Prometheus' last evaluation of a rule. */
export interface EvaluatedRule {
  readonly name: string;
  readonly health: string;
  readonly lastError?: string;
}

/** A real Prometheus that scrapes some members and evaluates rules. */
export class Prometheus {
  readonly #child: ChildProcess;
  readonly #url: string;

  private constructor(child: ChildProcess, url: string) {
    this.#child = child;
    this.#url = url;
    // Kill the process on exit, so that it does not outlive a harness that fails.
    process.on("exit", () => child.kill("SIGKILL"));
  }

  static async start(options: {
    readonly binaries: string;
    readonly folder: string;
    readonly rules: string;
    /** Entries of `scrape_configs`. */
    readonly jobs: readonly object[];
  }): Promise<Prometheus> {
    const { binaries, folder, rules, jobs } = options;
    const config = join(folder, "prometheus.yml");
    const [port = 0] = await freePorts(1);
    writeFileSync(
      config,
      JSON.stringify({
        global: { scrape_interval: SCRAPE_EVERY, evaluation_interval: EVALUATE_EVERY },
        rule_files: [rules],
        scrape_configs: jobs,
      }),
    );
    const log = openSync(join(folder, "prometheus.log"), "a");
    const address = `127.0.0.1:${String(port)}`;
    const args = [
      `--config.file=${config}`,
      `--storage.tsdb.path=${join(folder, "tsdb")}`,
      `--web.listen-address=${address}`,
    ];
    const child = spawn(join(binaries, "prometheus"), args, { stdio: ["ignore", log, log] });
    const prometheus = new Prometheus(child, `http://${address}`);
    await waitUntil("Prometheus is ready", async () =>
      (await fetch(`http://${address}/-/ready`)).ok ? true : undefined,
    );
    return prometheus;
  }

  /** Returns the number of series that an expression currently yields. */
  async count(expression: string): Promise<number> {
    const { result } = (await this.#callApi(`query?query=${encodeURIComponent(expression)}`)) as {
      readonly result: readonly unknown[];
    };
    return result.length;
  }

  async rules(): Promise<readonly EvaluatedRule[]> {
    const { groups } = (await this.#callApi("rules")) as {
      readonly groups: readonly { readonly rules: readonly EvaluatedRule[] }[];
    };
    return groups.flatMap(({ rules }) => rules);
  }

  stop(): void {
    this.#child.kill("SIGKILL");
  }

  async #callApi(path: string): Promise<unknown> {
    const response = (await (await fetch(`${this.#url}/api/v1/${path}`)).json()) as {
      readonly status: string;
      readonly data: unknown;
      readonly error?: string;
    };
    if (response.status !== "success") throw new Error(`${path}: ${response.error ?? "no success"}`);
    return response.data;
  }
}

/** Runs promtool. Returns its output if it fails, and undefined if it succeeds. */
export function promtoolError(binaries: string, args: readonly string[], cwd?: string): string | undefined {
  const { status, stdout, stderr } = spawnSync(join(binaries, "promtool"), args, { encoding: "utf8", cwd });
  return status === 0 ? undefined : `${stdout}${stderr}`;
}

/** Returns the distinct series selectors in an expression, without the functions and thresholds around them. */
export function selectorsOf(expression: string): readonly string[] {
  const found = expression.matchAll(/\b[a-zA-Z_:][\w:]*\{[^{}]*\}|\bkvorum_\w+/g);
  return [...new Set(Array.from(found, ([text]) => text))];
}

/** Checks whether a query selects series that only a cluster with a partner has. */
export function needsStandby(expression: string): boolean {
  return /kvorum_cluster_standby_|type="(?:StandbyInSync|SwitchoverPossible|FailoverPossible)"/.test(expression);
}

/** Returns every `expr` in a JSON value, with Grafana's variables substituted. */
export function expressionsIn(value: unknown, variables: Readonly<Record<string, string>>): readonly string[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    key === "expr" && typeof inner === "string"
      ? Object.entries(variables).reduce((text, [name, replacement]) => text.replaceAll(name, replacement), inner)
      : expressionsIn(inner, variables),
  );
}
