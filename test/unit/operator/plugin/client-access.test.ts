import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { clientAccess } from "#/operator/plugin/members/client-access.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/** Reports the port 100N for the pod x-N, and forwards nothing. */
const KUBECTL = `#!/bin/sh
for word; do case $word in pod/*) echo "Forwarding from 127.0.0.1:100\${word##*-} -> 2379";; esac; done
exec sleep 60
`;

test("the endpoints begin with the intact members, because a snapshot uses only the first", async () => {
  const folder = tempFolder();
  writeFileSync(join(folder, "kubectl"), KUBECTL, { mode: 0o755 });
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const pods = ["x-0", "x-1", "x-2"].map((name) => ({ metadata: { name }, status: { phase: "Running" } }));
  const session = { namespace: "ns", kubectlFlags: [], pods: async () => pods };
  const cluster = { metadata: { name: "x" }, status: { leader: "x-1", members: [{ name: "x-0", damage: {} }] } };
  using access = await clientAccess(session, cluster, {});
  expect(access.endpoints.map((endpoint) => endpoint.at(-1))).toEqual(["2", "1", "0"]);
});
