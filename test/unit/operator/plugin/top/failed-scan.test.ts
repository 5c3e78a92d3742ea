import { Command } from "commander";
import { expect, test, vi } from "vitest";
import { addTop } from "#/operator/plugin/commands/top.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

vi.mock("#/operator/plugin/members/member-metrics.ts", () => ({
  scrapeMembers: async () => ({
    texts: new Map([["x-0", 'kvorum_tenant_limit{prefix="/a/",limit="keys"} 5\n']]),
    failures: [],
  }),
}));

test("top prints the limits even if it cannot read the keys", async () => {
  let stdout = "";
  const session = {
    cluster: async () => etcdCluster({ limits: [{ prefix: "/a/", keys: 5 }] }),
    pods: async () => [],
    streams: { stdout: { write: (text: string) => (stdout += text) } },
  };
  const program = new Command();
  addTop(program, async () => session as never);
  await expect(program.parseAsync(["top", "x"], { from: "user" })).rejects.toThrow("no member is running");
  expect(stdout).toMatch(/^\/a\/ +keys +0 +5 +0% +0$/m);
});
