import { expect, test } from "vitest";
import { loadConfig } from "../../../server/config/load-config.ts";
import { ALL_FLAGS } from "../../../server/config/options.ts";
import type { FlagRow } from "../../support/flag-row.ts";

function load(release: string, flags: string, env: Record<string, string> = {}) {
  return loadConfig({ args: [`--compatibility=${release}`, ...flags.split(" ")], env, readFile: () => "" });
}

const RUNS = { kind: "run" };
const USAGE = { kind: "refused", exitCode: 2 };

function saying(words: string): object {
  return { kind: "refused", message: expect.stringContaining(words) };
}

type Case = readonly [flags: string, older: object, newer: object];

/** The compiler refuses a difference without a case. */
const BY_ROW: Readonly<Record<FlagRow, Case>> = {
  removedFlags: ["--experimental-initial-corrupt-check", RUNS, { ...USAGE, ...saying("use --feature-gates=") }],
  bootstrapFlags: [
    "--initial-cluster=default=http://localhost:2380 --discovery-srv=a",
    saying('Choose one of "initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"'),
    saying('Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"'),
  ],
  unknownGates: [
    "--feature-gates=PriorityRequest=true",
    USAGE,
    { config: { featureGates: { PriorityRequest: true } } },
  ],
  advertisesSockets: ["--advertise-client-urls=unix:///run/etcd.sock", { kind: "refused" }, RUNS],
};

test.each<Case>([
  ...Object.values(BY_ROW),
  ["--version", { version: "3.6.16" }, { version: "3.7.4" }],
  [
    "--name=default",
    { config: { featureGates: { FastLeaseKeepAlive: false } } },
    { config: { featureGates: { FastLeaseKeepAlive: true } } },
  ],
  [
    "--advertise-client-urls=http://:1",
    saying('must be "host:port" (unexpected empty host'),
    saying(
      'must be in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket" (unexpected empty host',
    ),
  ],
  ["--compatibility=3.5", USAGE, USAGE],
])("%s as 3.6 and as 3.7", (flags, older, newer) => {
  expect([load("3.6", flags), load("3.7", flags)]).toMatchObject([older, newer]);
});

test("a removed flag in a configuration file is ignored", () => {
  const file = "experimental-initial-corrupt-check: true";
  expect(loadConfig({ args: ["--config-file=f"], env: {}, readFile: () => file })).toMatchObject({
    config: { featureGates: { InitialCorruptCheck: false } },
  });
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
