import { spawn, type ChildProcess } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { stringify } from "yaml";
import { operatorMain } from "#/operator/cli/operator-command.ts";
import { FAILPOINTS } from "#/operator/config/failpoints.ts";
import { OPTIONS } from "#/operator/config/options.ts";
import { OPERATOR_VERSION } from "#/operator/config/version.ts";
import { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { target } from "#/test/support/fake-kube/kube-harness.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/** Runs `kvorum-operator run` in a child process. */
class OperatorProcess {
  readonly #child: ChildProcess;
  readonly exited: Promise<number | string>;
  err = "";

  constructor(args: readonly string[]) {
    this.#child = spawn(process.execPath, ["operator/cli/main.ts", ...args]);
    this.#child.stderr?.on("data", (chunk: Buffer) => {
      this.err += chunk.toString();
    });
    this.exited = new Promise((resolve) => {
      this.#child.once("close", (code, signal) => resolve(code ?? signal ?? ""));
    });
  }

  /** Waits for the first log line with the given message, and returns it parsed. */
  waitForLog(message: string): Promise<Record<string, unknown>> {
    return waitUntil(`"${message}" in the log`, () => {
      const line = this.err.split("\n").find((text) => text.includes(`"msg":"${message}"`));
      return line === undefined ? undefined : (JSON.parse(line) as Record<string, unknown>);
    });
  }

  kill(signal: NodeJS.Signals): Promise<number | string> {
    this.#child.kill(signal);
    return this.exited;
  }
}

let kube: FakeKube;
let folder: string;
let kubeconfig: string;
const operators: OperatorProcess[] = [];

beforeEach(async () => {
  kube = new FakeKube();
  folder = mkdtempSync(join(tmpdir(), "kvorum-operator-"));
  kubeconfig = join(folder, "kubeconfig");
  const cluster = { server: await kube.start(), "insecure-skip-tls-verify": true };
  const config = {
    clusters: [{ name: "c", cluster }],
    users: [{ name: "u", user: { token: "t" } }],
    contexts: [{ name: "x", context: { cluster: "c", user: "u", namespace: "operators" } }],
    "current-context": "x",
  };
  writeFileSync(kubeconfig, stringify(config));
});
afterEach(async () => {
  await Promise.all(operators.splice(0).map((operator) => operator.kill("SIGKILL")));
  await kube.down();
  rmSync(folder, { recursive: true });
});

const addresses = ["--metrics-addr", "127.0.0.1:0", "--health-addr", "127.0.0.1:0"];
const runArgs = () => ["run", "--kubeconfig", kubeconfig, "--image", "kvorum:1", "--identity", "pod-0", ...addresses];

function run(...extraArgs: readonly string[]): OperatorProcess {
  const operator = new OperatorProcess([...runArgs(), ...extraArgs]);
  operators.push(operator);
  return operator;
}

const leaseTarget = target("coordination.k8s.io/v1/leases", "operators", "kvorum-operator");
const leaseHolder = () =>
  (kube.store.find(leaseTarget)?.["spec"] as { holderIdentity: string } | undefined)?.holderIdentity;

test("operators acquire the leader lease one at a time, serve health and metrics, and exit when they lose the lease", async () => {
  const first = run();
  const { listening } = await first.waitForLog("starting kvorum-operator");
  await first.waitForLog("acquired the leader lease");
  expect(leaseHolder()).toMatch(/^pod-0_[0-9a-f-]{36}$/);
  const [metrics, health] = listening as readonly string[];
  const texts = await Promise.all(
    [`${metrics!}/metrics`, `${health!}/healthz`].map(async (path) => (await fetch(`http://${path}`)).text()),
  );
  expect(texts[0]).toContain("kvorum_operator_leader 1");
  expect(texts[0]).toMatch(/kvorum_operator_api_calls_total\{verb="create",resource="leases",code="201"\} 1/);
  expect(texts[1]).toBe("[+]ping ok\nok\n");
  expect(kube.calls[0]?.headers["user-agent"]).toMatch(/^kvorum-operator\/\d/);

  const second = run();
  await second.waitForLog("starting kvorum-operator");
  expect(await first.kill("SIGTERM")).toBe(0);
  await second.waitForLog("acquired the leader lease");
  const leader = leaseHolder();

  const waiting = run();
  await waiting.waitForLog("starting kvorum-operator");
  expect(await waiting.kill("SIGINT")).toBe(0);
  expect(waiting.err).not.toContain("acquired the leader lease");
  expect(leaseHolder()).toBe(leader);

  kube.store.mergePatch(leaseTarget, { spec: { holderIdentity: "another" } }, { manager: "m", isStatus: false });
  expect(await second.exited).toBe(1);
  expect(second.err).toContain("another has acquired the Lease");
});

test("an operator writes no Lease if leader election is disabled", async () => {
  const operator = run("--leader-elect=false");
  await operator.waitForLog("starting kvorum-operator");
  expect(await operator.kill("SIGTERM")).toBe(0);
  expect(leaseHolder()).toBeUndefined();
});

/** Runs a command in this process, and returns its exit code and output. */
async function runInProcess(...args: readonly string[]): Promise<{ code: number; out: string; err: string }> {
  const written = { out: "", err: "" };
  const code = await operatorMain(args, {
    out: (text) => {
      written.out += text;
    },
    err: (text) => {
      written.err += text;
    },
  });
  return { code, ...written };
}

test("the help lists every flag with its description", async () => {
  const { code, out } = await runInProcess("run", "--help");
  expect(code).toBe(0);
  const helpText = out.replaceAll(/\s+/g, " ");
  for (const { name, help } of OPTIONS) {
    expect(helpText).toContain(`--${name} `);
    expect(helpText).toContain(help);
  }
});

test("failpoints and the version are printed", async () => {
  const { out } = await runInProcess("failpoints");
  expect(
    out
      .trim()
      .split("\n")
      .map((line) => line.split(" ")[0]),
  ).toEqual(Object.keys(FAILPOINTS));
  expect(await runInProcess("version")).toEqual({ code: 0, out: `kvorum-operator ${OPERATOR_VERSION}\n`, err: "" });
});

test.each<[args: string, code: number, message: RegExp]>([
  ["run", 2, /^Error: --image or KVORUM_OPERATOR_IMAGE is required: /],
  ["run --image x --concurrency 0", 2, /^Error: --concurrency must be a whole number from 1 to 100, not "0"\n$/],
  ["run --image x --kubeconfig /none", 1, /^Error: the kubeconfig \/none cannot be read: ENOENT/],
  ["run --imag x", 2, /^Error: unknown option '--imag'/],
  ["run x", 2, /^Error: too many arguments/],
  ["walk", 2, /^Error: unknown command 'walk'/],
  ["", 2, /^Usage: kvorum-operator /],
])("kvorum-operator %s exits with %i and prints the reason", async (args, code, message) => {
  const { err, ...result } = await runInProcess(...args.split(" ").filter((arg) => arg !== ""));
  expect(result).toEqual({ code, out: "" });
  expect(err).toMatch(message);
});

test("exits with a one-line error if an address is in use", async () => {
  const failing = run("--metrics-addr", `127.0.0.1:${new URL(kube.url).port}`);
  expect(await failing.exited).toBe(1);
  expect(failing.err).toMatch(/^Error: cannot listen on --metrics-addr 127\.0\.0\.1:\d+: .*EADDRINUSE.*\n$/);
});

test("rejects an unknown failpoint before any API call", async () => {
  vi.stubEnv("KVORUM_FAILPOINTS", "nowhere");
  const { code, err } = await runInProcess(...runArgs());
  vi.unstubAllEnvs();
  expect(code).toBe(2);
  expect(err).toBe('Error: KVORUM_FAILPOINTS: unknown failpoint "nowhere": see "kvorum-operator failpoints"\n');
  expect(kube.calls).toEqual([]);
});
