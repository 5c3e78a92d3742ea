import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { podNamespace } from "#/operator/plugin/kubectl/kubectl-context.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("in a pod with a service account, the default namespace is POD_NAMESPACE or the account's", () => {
  const [account, inPod] = [tempFolder(), { KUBERNETES_SERVICE_HOST: "api.test", KUBERNETES_SERVICE_PORT: "443" }];
  writeFileSync(join(account, "namespace"), "shop\n");
  expect(podNamespace(inPod, account)).toBeUndefined();
  writeFileSync(join(account, "token"), "t");
  expect(podNamespace({}, account)).toBeUndefined();
  expect(podNamespace(inPod, account)).toBe("shop");
  expect(podNamespace({ ...inPod, POD_NAMESPACE: "other" }, account)).toBe("other");
});
