import { generateKeyPairSync } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { writeFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { expect, test } from "vitest";
import { connectionConfig } from "#/operator/resources/network/connection-config.ts";
import { memberClientUrl } from "#/operator/types/names.ts";
import { KeySpace } from "#/server/client/key-space.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { mountedSecret } from "#/test/support/kubernetes/mounted-secret.ts";
import { clientWith, securedMember } from "#/test/support/members/secured-member.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { writeConfigFolder, runExample } from "./example-pod.ts";

/**
 * Returns the response body, or undefined if the request fails, for example because the server is not listening yet.
 */
function fetchText(url: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    get(url, { rejectUnauthorized: false }, (response) => {
      let text = "";
      response.on("data", (chunk: Buffer) => (text += chunk.toString()));
      response.on("end", () => resolve(text));
    }).on("error", () => resolve(undefined));
  });
}

test("the kube-apiserver example stores its objects, through its gateway, in a member that requires client certificates", async () => {
  const { endpoint, secrets } = await securedMember();
  const folder = tempFolder();
  const { privateKey } = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
    publicKeyEncoding: { type: "spki", format: "pem" },
  });
  writeFileSync(join(folder, "service-account.key"), privateKey, { mode: 0o600 });
  const [port = 0, gatewayPort = 0] = await freePorts(2);
  const { data } = connectionConfig(etcdCluster(), { hasTls: true, ca: undefined, ordinals: [0] });
  const localUrl = (text: string): string => text.replace(memberClientUrl(etcdCluster().metadata, 0, true), endpoint);
  for (const [key, text] of Object.entries(data ?? {})) writeFileSync(join(folder, key), localUrl(text));
  runExample("client-kube-apiserver", {
    folders: {
      "/etc/etcd": mountedSecret(secrets.Connection),
      "/etc/gateway": folder,
      "/etc/control-plane": folder,
      "/tmp": folder,
      ":23790": `:${String(gatewayPort)}`,
    },
    flags: [`--secure-port=${String(port)}`, "--bind-address=127.0.0.1", "--advertise-address=192.0.2.1"],
  });
  await expect.poll(() => fetchText(`https://127.0.0.1:${String(port)}/readyz`), { timeout: 240_000 }).toBe("ok");
  const objects = await new KeySpace(clientWith(endpoint, secrets.Connection), "/registry/").list();
  expect(objects.entries.map(({ key }) => key)).toContain("namespaces/kube-system");
});

test("the CoreDNS example serves records from a member that requires client certificates", async () => {
  const { endpoint, secrets } = await securedMember();
  await new KeySpace(clientWith(endpoint, secrets.Connection), "/skydns/").put(
    "org/example/www",
    '{"host":"192.0.2.7"}',
  );
  const [port = 0] = await freePorts(1);
  const folders = { "/etc/etcd": mountedSecret(secrets.Connection) };
  runExample("client-coredns", {
    endpoints: endpoint,
    folders: { "/etc/coredns": writeConfigFolder("client-coredns", folders) },
    flags: [`-dns.port=${String(port)}`],
  });
  const resolver = new Resolver({ timeout: 1000, tries: 1 });
  resolver.setServers([`127.0.0.1:${String(port)}`]);
  await expect.poll(() => resolver.resolve4("www.example.org").catch(() => [])).toEqual(["192.0.2.7"]);
});
