import { expect, test } from "vitest";
import { startEtcd } from "../../support/members/etcd-binaries.ts";
import { bytes } from "../../support/clients/etcd-client.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";
import { startProxy } from "./running-proxy.ts";

test.each(["etcd", "kvorum"] as const)("the gateway of %s skips a member that is down", async (implementation) => {
  const [stoppedMember, member] = [await startEtcd(tempFolder()), await startEtcd(tempFolder())];
  await stoppedMember.stop();
  const gateway = await startProxy(implementation, "gateway", [stoppedMember.endpoint, member.endpoint]);
  await gateway.client.kv.put({ key: bytes("k"), value: bytes("v") });
  expect(member.etcdctl("get", "k")).toBe("k\nv\n");
  // The log arrives through a pipe and the responses over a socket, so a log line may arrive after the response.
  const loggedMessages = (): unknown[] =>
    gateway
      .log()
      .split("\n")
      .filter((line) => line.startsWith("{"))
      .map((line) => (JSON.parse(line) as { msg: string }).msg);
  await expect
    .poll(loggedMessages)
    .toEqual(expect.arrayContaining(["Running: ", "ready to proxy client requests", "deactivated endpoint"]));
  expect(gateway.log()).toContain(stoppedMember.endpoint.replace("http://", ""));
});
