import { deepStrictEqual, ok, strictEqual } from "node:assert";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { kvorumTool } from "../shared/server-tools.ts";
import type { Load, Row } from "./feature.ts";
import { checkEntries } from "./node-client-loads.ts";
import { CLUSTER, pluginSite, type PluginSite } from "./plugin-site.ts";
import { programLoad, type Program } from "./program-load.ts";
import { seededKeys } from "./seeded-keys.ts";
import type { Testbed } from "./testbed.ts";

/** The prefix of the driver's keys. */
const PODS = "/registry/pods/";

type Checks = Pick<Program, "before" | "check" | "verify">;

export function pluginStatus(testbed: Testbed): Promise<Load> {
  return pluginLoad(testbed, ["status", "--output=json"], () => ({
    check: (output) => {
      const { ready, members } = JSON.parse(output) as { ready: boolean; members: { keys: number }[] };
      ok(ready && (members[0]?.keys ?? 0) >= testbed.keys, output);
    },
  }));
}

export function pluginTop(testbed: Testbed): Promise<Load> {
  return pluginLoad(testbed, ["top", `--prefix=${PODS}`, "--duration=0s", "--output=json"], () => ({
    check: (output) => strictEqual((JSON.parse(output) as { total: { keys: number } }).total.keys, testbed.keys),
  }));
}

export function pluginEtcdctl(testbed: Testbed): Promise<Load> {
  return pluginLoad(testbed, ["etcdctl", "--", "get", PODS, "--prefix", "--limit=1", "--write-out=json"], () => ({
    check: (output) => strictEqual((JSON.parse(output) as { count: number }).count, testbed.keys),
  }));
}

export async function pluginUndo(testbed: Testbed, row: Row): Promise<Load> {
  const { prefix, space, entries, write, close } = await seededKeys(testbed, row, row.inputSize);
  return pluginLoad(testbed, ["undo", `--prefix=${prefix}`, `--to=${String(await write())}`, "--apply"], () => ({
    before: async () => strictEqual(await space.deleteUnder(""), entries.length),
    check: async () => checkEntries((await space.list()).entries, entries),
    verify: close,
  }));
}

export async function pluginAudit(testbed: Testbed, row: Row): Promise<Load> {
  const keys = (await seededKeys(testbed, row, row.inputSize)).entries.map(([key]) => `/${key}`);
  return pluginLoad(testbed, ["audit", "--output=json"], (site) => ({
    before: () => site.logPuts(keys),
    check: (output) => {
      const { lines } = JSON.parse(output) as { lines: { keys: { key: string }[] }[] };
      deepStrictEqual(
        lines.map((line) => line.keys[0]?.key),
        keys,
      );
    },
  }));
}

export function pluginReport(testbed: Testbed): Promise<Load> {
  const file = join(testbed.folder, "report.tar.gz");
  return pluginLoad(testbed, ["report", `--file=${file}`], () => ({
    before: () => rmSync(file, { force: true }),
    check: () =>
      ok(gunzipSync(readFileSync(file)).includes("etcd_server_has_leader 1"), "the report lacks the metrics"),
  }));
}

/** Stands for all commands that write an object for the operator. */
export function pluginBackup(testbed: Testbed): Promise<Load> {
  return pluginLoad(testbed, ["backup", "--name=timed", "--no-wait"], ({ objects }) => ({
    check: () => {
      deepStrictEqual(objects.get("backups", "timed")["spec"], {
        clusterRef: { name: CLUSTER },
        storeRef: { name: "s" },
      });
      objects.delete("backups", "timed");
    },
  }));
}

async function pluginLoad(
  testbed: Testbed,
  [name = "", ...flags]: readonly string[],
  checks: (site: PluginSite) => Checks,
): Promise<Load> {
  const site = await testbed.once("Kubernetes", () => pluginSite(testbed));
  const command = [...kvorumTool(testbed.server.binary, "kubectl-kvorum"), name, CLUSTER, ...flags];
  return programLoad(testbed, { command, environment: site.environment, ...checks(site) });
}
