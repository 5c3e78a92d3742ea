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

// The words of etcd 3.6.16 and 3.7.4.
test.each([
  [
    ["--initial-cluster=default=http://localhost:2380", "--discovery-srv=a"],
    'Choose one of "initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"',
    'Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
  ],
  [
    ["--advertise-client-urls=http://:1"],
    '"http://:1" must be "host:port" (unexpected empty host (http://:1))',
    '"http://:1" must be in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket" (unexpected empty host (http://:1))',
  ],
])("%j is refused in the words of each release", (flags, ...words) => {
  const loaded = ["3.6", "3.7"].map((release) =>
    loadConfig({ args: [`--compatibility=${release}`, ...flags], env: {}, readFile: () => "" }),
  );
  expect(loaded).toMatchObject(words.map((each) => ({ message: expect.stringContaining(each) })));
});

test("a removed flag in a configuration file is ignored", () => {
  const readFile = (): string => "experimental-initial-corrupt-check: true";
  expect(loadConfig({ args: ["--config-file=f"], env: {}, readFile })).toMatchObject({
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
