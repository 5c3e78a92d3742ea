import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ownMemberSettings } from "#/operator/cli/own-member-settings.ts";
import { withoutOverriddenVariables } from "#/operator/etcd/etcdctl-settings.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const POD = { POD_NAME: "my-x-1", POD_NAMESPACE: "ns" };

test("an etcdctl flag overrides its environment variable, unless the flag comes after --", () => {
  const variables = { ETCDCTL_ENDPOINTS: "a", ETCDCTL_CERT: "b", ETCDCTL_KEY: "c" };
  expect(withoutOverriddenVariables(variables, ["--endpoints=x", "--cert", "y", "put", "--", "--key"])).toEqual({
    ETCDCTL_KEY: "c",
  });
});

test.each([
  ["my-x-1", "127.0.0.1", "https://127.0.0.1:2379"],
  ["", "*.my-x-peers.ns.svc", "https://my-x-1.my-x-peers.ns.svc:2379"],
])("in a pod, a certificate in %j for %s selects the endpoint %s", async (subfolder, host, endpoint) => {
  const folder = tempFolder();
  expect(ownMemberSettings(POD, folder)).toEqual({});
  const { certFile } = await (await TestCA.make(tempFolder(), "ca")).issue("member", [host]);
  mkdirSync(join(folder, subfolder), { recursive: true });
  copyFileSync(certFile, join(folder, subfolder, "tls.crt"));
  expect(ownMemberSettings(POD, folder)).toMatchObject({
    ETCDCTL_ENDPOINTS: endpoint,
    ETCDCTL_KEY: join(folder, subfolder, "tls.key"),
  });
});
