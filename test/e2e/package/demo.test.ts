import { expect, test } from "vitest";
import { packKvorum, installInNewProject, runInShell } from "#/test/support/members/installed-kvorum.ts";

const MAX_STORY_LINES = 115;

test("an installed package runs the demo on this machine, and tears it down", { timeout: 3_600_000 }, async () => {
  const { folder } = await installInNewProject(await packKvorum());
  try {
    const { stdout } = await runInShell("npx kvorum demo --on machine", folder);
    // docs/demo.txt is an excerpt of this output.
    console.log(stdout);
    // The number of progress lines depends on the machine. test/integration/server/cli/demo.test.ts tests --verbose.
    const story = stdout.split("\n").filter((line) => !line.startsWith("… "));
    expect(story.length, stdout).toBeLessThanOrEqual(MAX_STORY_LINES);
    expect(stdout).toMatch(
      /^\S+Z +alice +\S+ +DeleteRange +OK +5 +delete demo\/3$[^]*undo example --prefix=demo\/ --to=4/m,
    );
    expect(stdout).toContain("Wrote 3 keys.");
    expect(stdout).toContain("3 of 3 keys are equal");
    expect(stdout).toMatch(/\$ kubectl kvorum status example\nCluster: +kvorum-demo\/example\nStatus: +Ready/);
    const suggestedCommand = /^Look around: +(.*)/m.exec(stdout)![1]!;
    expect((await runInShell(suggestedCommand, "/")).stdout).toContain("etcdcluster.kvorum.io/copy");
  } finally {
    expect((await runInShell("npx kvorum demo --down --on machine", folder)).stdout).toContain("the cluster is gone");
  }
});
