import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { afterEach, describe, expect, test } from "vitest";
import { ConfigError } from "#/operator/config/config.ts";
import {
  armFailpoints,
  failpoint,
  FailpointError,
  setFailpointListener,
  parseFailpoints,
} from "#/operator/config/failpoint.ts";
import { FAILPOINTS } from "#/operator/config/failpoints.ts";

afterEach(() => armFailpoints(undefined));

describe("failpoints", () => {
  test("a failpoint does nothing and returns no promise unless it is armed", () => {
    expect(failpoint("after-add-learner")).toBeUndefined();
    armFailpoints("");
    expect(failpoint("after-add-learner")).toBeUndefined();
  });

  test("failpoints are parsed with their actions", () => {
    expect([...parseFailpoints("after-promote, after-add-learner:error,after-move-leader:pause=250")]).toEqual([
      ["after-promote", { kind: "exit" }],
      ["after-add-learner", { kind: "error" }],
      ["after-move-leader", { kind: "pause", ms: 250 }],
    ]);
  });

  test.each([
    ["after-promot", 'unknown failpoint "after-promot": see "kvorum-operator failpoints"'],
    ["constructor", 'unknown failpoint "constructor"'],
    ["after-promote:panic", 'the action of after-promote must be exit, error or pause=MILLISECONDS, not "panic"'],
    ["after-promote:pause", 'the action of after-promote must be exit, error or pause=MILLISECONDS, not "pause"'],
  ])("an invalid failpoint is rejected: %s", (text, message) => {
    expect(() => armFailpoints(text)).toThrow(ConfigError);
    expect(() => armFailpoints(text)).toThrow(message);
  });

  test("a failpoint that is armed with error throws, and does not affect other failpoints", async () => {
    armFailpoints("after-promote:error");
    await expect(failpoint("after-promote")).rejects.toThrow(FailpointError);
    await expect(failpoint("after-add-learner")).resolves.toBeUndefined();
  });

  test("a failpoint that is armed with pause delays the caller", async () => {
    armFailpoints("after-promote:pause=20");
    const startMs = performance.now();
    await failpoint("after-promote");
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(19);
  });

  test("a failpoint notifies a listener in the same process, and propagates the listener's errors", async () => {
    const reached: string[] = [];
    setFailpointListener((name) => {
      reached.push(name);
      if (name === "after-promote") throw new Error("killed");
    });
    await expect(runFailpoints()).rejects.toThrow("killed");
    expect(reached).toEqual(["after-add-learner", "after-promote"]);
    setFailpointListener(undefined);
    expect(failpoint("after-promote")).toBeUndefined();
  });

  test("a failpoint that is armed with exit kills the process like kill -9, so that no later code runs", () => {
    expect(runUntilExit("")).toEqual({
      status: null,
      signal: "SIGKILL",
      stdout: "before\n",
      stderr: "failpoint after-promote: exit\n",
    });
  });

  test("a failpoint exits with 137 if the process cannot kill itself, as with PID 1 in a container", () => {
    expect(runUntilExit("process.kill = () => true;")).toEqual({
      status: 137,
      signal: null,
      stdout: "before\n",
      stderr: "failpoint after-promote: exit\n",
    });
  });
});

test("every failpoint that the operator uses is listed in FAILPOINTS", () => {
  const files = readdirSync("operator", { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith(".ts"));
  const usedNames = files.flatMap((path) => {
    const text = readFileSync(`operator/${path}`, "utf8");
    return [...text.matchAll(/^\s*await failpoint\("([^"]+)"\)/gm)].map(([, name = ""]) => name);
  });
  expect(usedNames.filter((name) => !(name in FAILPOINTS))).toEqual([]);
});

async function runFailpoints(): Promise<void> {
  await failpoint("after-add-learner");
  await failpoint("after-promote");
  await failpoint("after-move-leader");
}

/** Runs a child process that reaches an armed failpoint, and returns its exit status and output. */
function runUntilExit(prologue: string) {
  const script = `
    import { armFailpoints, failpoint } from "./operator/config/failpoint.ts";
    ${prologue}
    process.on("exit", () => console.log("cleaned up"));
    armFailpoints(process.env.KVORUM_FAILPOINTS);
    console.log("before");
    await failpoint("after-promote");
    console.log("after");
  `;
  const args = ["--input-type=module-typescript", "--eval", script];
  const env = { ...process.env, KVORUM_FAILPOINTS: "after-promote" };
  const { status, signal, stdout, stderr } = spawnSync(process.execPath, args, { env, encoding: "utf8" });
  return { status, signal, stdout, stderr };
}
