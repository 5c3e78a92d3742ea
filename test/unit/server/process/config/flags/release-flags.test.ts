import { describe, expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { ALIASES, aliasReplacement } from "#/server/process/config/flags/aliases.ts";
import { loadConfig } from "#/server/process/config/load-config.ts";
import type { Option } from "#/server/process/config/flags/option.ts";
import { ALL_FLAGS, findFlag } from "#/server/process/config/flags/options.ts";
import type { FlagRow } from "#/test/support/members/flag-row.ts";

function load(release: string, flags: string, env: Record<string, string> = {}) {
  return loadConfig({ args: [`--compatibility=${release}`, ...flags.split(" ")], env, readFile: () => "" });
}

const RUNS = { kind: "run" };
const USAGE_ERROR = { kind: "refused", exitCode: 2 };

function refusedWith(text: string): object {
  return { kind: "refused", message: expect.stringContaining(text) };
}

function warningWith(text: string): unknown {
  return expect.arrayContaining([expect.objectContaining({ message: expect.stringContaining(text) })]);
}

type Case = readonly [flags: string, older: object, newer: object];

/**
 * One case for each flag difference between the releases. The type makes the compiler reject a difference without a
 * case.
 */
const CASE_BY_DIFFERENCE: Readonly<Record<FlagRow, Case>> = {
  removedFlags: [
    "--discovery-proxy=http://a:1",
    RUNS,
    { ...USAGE_ERROR, ...refusedWith("removed with --compatibility=3.7") },
  ],
  rejectsFlagWithAlias: [
    "--watch-progress-notify-interval=7s --experimental-watch-progress-notify-interval=5s",
    refusedWith("at the same time"),
    { config: { watchProgressNotifyIntervalMs: 7000 }, warnings: warningWith("is ignored, because") },
  ],
  bootstrapFlags: [
    "--initial-cluster=default=http://localhost:2380 --discovery-srv=a",
    refusedWith('Choose one of "initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"'),
    refusedWith('Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"'),
  ],
  unsupportedFeatureGates: [
    "--feature-gates=PriorityRequest=true",
    USAGE_ERROR,
    { config: { featureGates: { PriorityRequest: true } } },
  ],
  canAdvertiseUnixSockets: ["--advertise-client-urls=unix:///run/etcd.sock", { kind: "refused" }, RUNS],
};

test.each<Case>([
  ...Object.values(CASE_BY_DIFFERENCE),
  ["--version", { version: "3.6.18" }, { version: "3.7.5" }],
  [
    "--name=default",
    { config: { featureGates: { FastLeaseKeepAlive: false } } },
    { config: { featureGates: { FastLeaseKeepAlive: true } } },
  ],
  [
    "--advertise-client-urls=http://:1",
    refusedWith('must be "host:port" (unexpected empty host'),
    refusedWith(
      'must be in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket" (unexpected empty host',
    ),
  ],
  ["--compatibility=3.5", USAGE_ERROR, USAGE_ERROR],
])("handles %s as expected in 3.6 mode and in 3.7 mode", (flags, older, newer) => {
  expect([load("3.6", flags), load("3.7", flags)]).toMatchObject([older, newer]);
});

function isRemoved({ name, default: value }: Option): boolean {
  const loaded = load("3.7", `--${name}=${value}`);
  return loaded.kind === "refused" && loaded.message.includes("not defined");
}

test("3.7 removes only --discovery and --discovery-proxy", () => {
  expect(ALL_FLAGS.filter(isRemoved).map(({ name }) => name)).toEqual(["discovery", "discovery-proxy"]);
});

test("a removed flag in the environment is ignored with a warning", () => {
  expect(load("3.7", "--name=default", { ETCD_DISCOVERY: "http://a:1/t" })).toMatchObject({
    config: { discovery: undefined },
    warnings: warningWith("is ignored"),
  });
});

describe.each(["3.6", "3.7"])("in %s mode", (release) => {
  const expected = {
    config: { watchProgressNotifyIntervalMs: 5000, featureGates: { InitialCorruptCheck: true } },
    warnings: warningWith("--watch-progress-notify-interval"),
  };

  test("an experimental flag works on the command line, as kubeadm passes it", () => {
    const flags = "--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s";
    expect(load(release, flags)).toMatchObject(expected);
  });

  test("an experimental flag works in the environment", () => {
    const env = {
      ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "true",
      ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL: "5s",
    };
    expect(load(release, "--name=default", env)).toMatchObject(expected);
  });

  test("an experimental flag works in a configuration file", () => {
    const file = "experimental-initial-corrupt-check: true\nexperimental-watch-progress-notify-interval: 5s";
    const args = [`--compatibility=${release}`, "--config-file=f"];
    expect(loadConfig({ args, env: {}, readFile: () => file })).toMatchObject(expected);
  });

  test.each(ALIASES)("the experimental flag $name causes a warning that names its replacement", (alias) => {
    const value = must(findFlag(alias.name)).default;
    expect(load(release, `--${alias.name}=${value}`)).toMatchObject({
      warnings: warningWith(`Use '${aliasReplacement(alias, value)}'`),
    });
  });
});

test("in 3.7, a feature gate overrides only its own experimental flag", () => {
  const flags =
    "--experimental-initial-corrupt-check --experimental-enable-lease-checkpoint " +
    "--feature-gates=InitialCorruptCheck=false,LeaseCheckpointPersist=true";
  expect(load("3.7", flags)).toMatchObject({
    config: { featureGates: { InitialCorruptCheck: false, LeaseCheckpoint: true, LeaseCheckpointPersist: true } },
  });
});

test.each([
  [[], {}, "3.7.5"],
  [["--compatibility=3.6"], {}, "3.6.18"],
  [[], { ETCD_COMPATIBILITY: "3.6" }, "3.6.18"],
])("with a configuration file, the flags %j and the environment %j select version %s", (flags, env, version) => {
  const loaded = loadConfig({ args: ["--config-file=f", ...flags], env, readFile: () => "name: a" });
  expect(loaded).toMatchObject({ config: { compatibility: { version } } });
});
