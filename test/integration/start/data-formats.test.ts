import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { hexId } from "../../../server/base/ids.ts";
import { KV } from "../../../server/proto/gen/rpc_pb.js";
import { VALUE_FILES_VARIABLE } from "../../../operator/types/names.ts";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import type { ClusterMember } from "../../support/members/cluster.ts";
import { ManualOperator } from "../../support/operator/manual-operator.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";
import { INLINE, layoutOf, VALUE_FILES } from "../promises/data-layout.ts";
import { bootstrapPod, CLUSTER_UID, killAtEnd, podCluster, startBuiltMember } from "../promises/members.ts";

const ENABLED = `${VALUE_FILES_VARIABLE}=on`;
const program = (name: string): string => join(repositoryRoot, "dist/bin", name);
const run = (...command: readonly string[]) => execFileSync("/usr/bin/env", command, { stdio: "pipe" });

function putLargeValue({ client }: ClusterMember): Promise<unknown> {
  return client.call(KV.method.put, { key: Buffer.from("large"), value: Buffer.alloc(10_000, 7) });
}

test("a pod's volume has format 1 until its environment enables value files, and a defragmentation fills them", async () => {
  const operator = new ManualOperator(CLUSTER_UID, () => []);
  const pod = await bootstrapPod(repositoryRoot, operator);
  await putLargeValue(pod.server);
  expect((await pod.identity()).dataFormat).toBe(1);
  await pod.server.stop();
  run(program("etcdutl"), "defrag", `--data-dir=${pod.server.dataDir}`);
  expect(layoutOf(pod.server)).toEqual(INLINE);

  const cluster = { ...podCluster(repositoryRoot, operator), command: [ENABLED, program("kvorum")] };
  const next = pod.recreated({ uid: "second", cluster });
  killAtEnd(next.server);
  expect((await (await next.start()).reaches("Running")).dataFormat).toBe(2);
  await next.server.stop();
  run(program("etcdutl"), "defrag", `--data-dir=${next.server.dataDir}`);
  expect(layoutOf(next.server)).toEqual(VALUE_FILES);
});

test("etcdutl restores to format 2 by default, and a restore Job to format 1", async () => {
  const member = await startBuiltMember(repositoryRoot);
  await putLargeValue(member);
  const [store, key] = [tempFolder(), "ns/x/uid/b/snapshot.db"];
  const job = [
    `--store=file://${store}`,
    `--key=${key}`,
    `--result-file=${join(store, "result")}`,
    "--cluster-uid=uid",
  ];
  const clusterId = hexId((await member.client.status()).header?.clusterId ?? 0n);
  const source = [`--endpoint=${member.clientUrl}`, `--peer-port=${new URL(member.peerUrl).port}`];
  run(program("kvorum-operator"), "backup-upload", ...job, ...source, "--backup=b", `--cluster-id=${clusterId}`);
  await member.stop();
  expect(layoutOf(member)).toEqual(VALUE_FILES);

  const restore = [program("etcdutl"), "snapshot", "restore"];
  const pod = ["--pod=x-0", "--seed-pod=x-0", "--peer-host-suffix=localhost"];
  const restoreJob = [program("kvorum-operator"), "restore-fetch", ...job, ...pod];
  for (const [command, layout] of [
    [[...restore, join(store, key)], VALUE_FILES],
    [[...restore, member.dataDir, "--value-files=off"], INLINE],
    [restoreJob, INLINE],
    [[ENABLED, ...restoreJob], VALUE_FILES],
  ] as const) {
    const dataDir = join(tempFolder(), "data");
    run(...command, `--data-dir=${dataDir}`);
    expect(layoutOf({ dataDir }), command.join(" ")).toEqual(layout);
  }
  expect(() => run(...restore, member.dataDir, "--value-files=yes")).toThrow("must be one of auto, on, off");
});
