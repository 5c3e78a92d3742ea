import { expect, test } from "vitest";
import { loadConfig } from "../../../server/config/load-config.ts";
import { ALL_FLAGS } from "../../../server/config/options.ts";

function load(release: string, flag: string, env: Record<string, string> = {}) {
  return loadConfig({ args: [`--compatibility=${release}`, flag], env, readFile: () => "" });
}

const RUNS = { kind: "run" };
const USAGE = { kind: "refused", exitCode: 2 };

test.each([
  ["--version", { version: "3.6.16" }, { version: "3.7.4" }],
  [
    "--experimental-initial-corrupt-check",
    RUNS,
    { ...USAGE, message: expect.stringContaining("use --feature-gates=") },
  ],
  ["--feature-gates=PriorityRequest=true", USAGE, { config: { featureGates: { PriorityRequest: true } } }],
  [
    "--name=default",
    { config: { featureGates: { FastLeaseKeepAlive: false } } },
    { config: { featureGates: { FastLeaseKeepAlive: true } } },
  ],
  ["--advertise-client-urls=unix:///run/etcd.sock", { kind: "refused" }, RUNS],
  ["--compatibility=3.5", USAGE, USAGE],
])("%s as 3.6 and as 3.7", (flag, older, newer) => {
  expect([load("3.6", flag), load("3.7", flag)]).toMatchObject([older, newer]);
});

test("3.7 has 25 flags less", () => {
  const loaded = ALL_FLAGS.map((flag) => load("3.7", `--${flag.name}=${flag.default}`));
  expect(loaded.filter((each) => each.kind === "refused" && each.message.includes("not defined"))).toHaveLength(25);
});

test("a removed flag in the environment is ignored with a warning", () => {
  expect(load("3.7", "--name=default", { ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "true" })).toMatchObject({
    config: { featureGates: { InitialCorruptCheck: false } },
    warnings: expect.arrayContaining([expect.objectContaining({ message: expect.stringContaining("is ignored") })]),
  });
});

test.each([
  [[], {}, "3.7.4"],
  [["--compatibility=3.6"], {}, "3.6.16"],
  [[], { ETCD_COMPATIBILITY: "3.6" }, "3.6.16"],
])("beside a configuration file, %j and %j give %s", (flags, env, version) => {
  const loaded = loadConfig({ args: ["--config-file=f", ...flags], env, readFile: () => "name: a" });
  expect(loaded).toMatchObject({ config: { compatibility: { version } } });
});
