import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { ALIASES } from "#/server/process/config/flags/aliases.ts";
import { parseOptionValue } from "#/server/process/config/flags/option-value.ts";
import { ALL_FLAGS, OPTION_GROUPS, findFlag } from "#/server/process/config/flags/options.ts";

const etcdFlags = readFileSync(new URL("etcd-flags.txt", import.meta.url), "utf8")
  .trim()
  .split("\n");

/** The flags that etcd does not have. */
const OWN_FLAGS = [
  "compatibility",
  "io-threads",
  "value-cache-bytes",
  "convert-etcd-data",
  "check-data-dir",
  "policy-file",
  "audit-log-file",
];

describe("the table of options", () => {
  test("has exactly the 136 flags of etcd 3.6, our own, config-file and version", () => {
    expect(etcdFlags).toHaveLength(136);
    expect(ALL_FLAGS.map(({ name }) => name).toSorted()).toEqual(
      [...etcdFlags, ...OWN_FLAGS, "config-file", "version"].toSorted(),
    );
  });

  test("lists every flag of etcd once under a heading", () => {
    const listed = OPTION_GROUPS.flatMap(({ options }) => options.map(({ name }) => name));
    expect(listed.toSorted()).toEqual([...etcdFlags, ...OWN_FLAGS].toSorted());
  });

  test("gives every flag a default that is a valid value for it", () => {
    for (const option of ALL_FLAGS) {
      expect(parseOptionValue(option, option.default), option.name).toMatchObject({ ok: true });
    }
  });

  test("explains every flag in one sentence or more", () => {
    for (const { name, help } of ALL_FLAGS) expect(help, name).toMatch(/^[A-Z"].*\.$/);
  });

  test("gives an alias the kind, default and status of the flag that replaced it", () => {
    expect(ALIASES).toHaveLength(23);
    for (const alias of ALIASES.filter((row) => "flag" in row)) {
      const { kind, default: defaultValue, status } = findFlag(alias.flag)!;
      expect(findFlag(alias.name)).toMatchObject({ kind, default: defaultValue, status });
    }
  });

  test.each([
    "name data-dir listen-client-urls advertise-client-urls listen-peer-urls initial-advertise-peer-urls",
    "initial-cluster initial-cluster-token initial-cluster-state snapshot-count quota-backend-bytes strict-reconfig-check",
    "listen-metrics-urls listen-client-http-urls cert-file key-file trusted-ca-file client-cert-auth auto-tls",
    "peer-cert-file peer-key-file peer-trusted-ca-file peer-client-cert-auth peer-auto-tls auth-token log-level",
    "experimental-watch-progress-notify-interval watch-progress-notify-interval feature-gates",
    "experimental-initial-corrupt-check snapshot-catchup-entries heartbeat-interval election-timeout",
  ])("marks the flags that clusters need to start as working: %s", (names) => {
    for (const name of names.split(" ")) expect(findFlag(name)?.status, name).toBe("works");
  });
});
