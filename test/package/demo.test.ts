import { expect, test } from "vitest";
import { packKvorum, installInNewProject, runInShell } from "../support/installed-kvorum.ts";

test("an installed package runs the demo on this machine, and tears it down", { timeout: 3_600_000 }, async () => {
  const { folder } = await installInNewProject(await packKvorum());
  try {
    const { stdout } = await runInShell("npx kvorum demo --on machine", folder);
    expect(stdout).toMatch(
      /^\S+Z +alice +\S+ +DeleteRange +OK +7 +delete demo\/5$[^]*undo example --prefix=demo\/ --to=6/m,
    );
    expect(stdout).toContain("Wrote 5 keys.");
    expect(stdout).toContain("5 of 5 keys are equal");
    expect(stdout).toMatch(/\$ kubectl kvorum status example.*\nCluster: +kvorum-demo\/example\nStatus: +Ready/);
    const suggestedCommand = /^Look around:\n(.*)/m.exec(stdout)![1]!;
    expect((await runInShell(suggestedCommand, "/")).stdout).toContain("etcdcluster.kvorum.io/copy");
  } finally {
    expect((await runInShell("npx kvorum demo --down --on machine", folder)).stdout).toContain("the cluster is gone");
  }
});
