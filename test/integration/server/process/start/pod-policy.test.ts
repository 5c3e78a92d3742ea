import { hash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { renderPolicyFile } from "#/operator/types/cluster/policy-file.ts";
import { POLICY_FILE_KEY, POLICY_FILE_VARIABLE } from "#/operator/types/names.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { bootstrapPod, CLUSTER_UID, killAtEnd, podCluster } from "#/test/integration/promises/members.ts";

test("a pod's identity reports the policy file that its environment names, and why a later one is rejected", async () => {
  const operator = new ManualOperator(CLUSTER_UID, () => []);
  const pod = await bootstrapPod(repositoryRoot, operator);
  expect((await pod.identity()).policy).toBeUndefined();
  await pod.server.stop();

  const path = join(tempFolder(), POLICY_FILE_KEY);
  const { text } = renderPolicyFile({ limits: [{ prefix: "/a/", bytes: "1Ki" }] });
  writeFileSync(path, text);
  const command = [`${POLICY_FILE_VARIABLE}=${path}`, join(repositoryRoot, "dist/bin/kvorum")];
  const next = pod.recreated({ uid: "second", cluster: { ...podCluster(repositoryRoot, operator), command } });
  killAtEnd(next.server);
  const loaded = { checksum: hash("sha256", text), committedBytes: 1024, lacksCompaction: true };
  expect((await (await next.start()).reaches("Running")).policy).toEqual(loaded);

  writeFileSync(path, "limits: 1".padEnd(text.length));
  await waitUntil("the file is rejected", async () => (await next.identity()).policy.error);
  expect((await next.identity()).policy).toEqual({ ...loaded, error: expect.stringContaining("must be a list") });
});
