import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { fakeEtcd } from "#/test/support/operator/fake-etcd.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const rangeHandlers = { kv: { range: () => ({ count: 1n }) } };

test("reloads the CA file, so that an existing client trusts a new CA", async () => {
  const folder = tempFolder();
  const oldCA = await TestCA.make(folder, "old");
  const newCA = await TestCA.make(folder, "renewed");
  const { certFile, keyFile } = await newCA.issue("server", ["127.0.0.1"]);
  const member = await fakeEtcd(rangeHandlers, { tls: { cert: readFileSync(certFile), key: readFileSync(keyFile) } });
  const caFile = join(folder, "trusted.pem");
  copyFileSync(oldCA.caFile, caFile);
  const client = new Client({ endpoints: [`https://${member.endpoint}`], tls: { caFile, refreshMs: 20 } });
  onTestFinished(() => client.close());
  await expect(client.kv.range({}, { timeoutMs: 300 })).rejects.toThrow();
  copyFileSync(newCA.caFile, caFile);
  const tryRange = () =>
    client.kv.range({}, { timeoutMs: 2000 }).then(
      ({ count }) => count,
      () => undefined,
    );
  await expect.poll(tryRange).toBe(1n);
});

test("rejects a certificate without its key immediately", () => {
  const tls = { caFile: "ca.pem", certFile: "client.pem" };
  expect(() => new Client({ endpoints: ["https://127.0.0.1:1"], tls })).toThrow("needs both certFile and keyFile");
});

test.each(["http://127.0.0.1:1", "unix:///run/etcd.sock"])(
  "rejects TLS settings beside the endpoint %s",
  (endpoint) => {
    const options = { endpoints: ["https://127.0.0.1:1", endpoint], tls: {} };
    expect(() => new Client(options)).toThrow(`${endpoint} is plaintext`);
    expect(() => new Client({ ...options, allowsPlaintext: true }).close()).not.toThrow();
  },
);

test.each([
  { caFile: "ca.pem", cert: Buffer.from("pem"), key: Buffer.from("pem") },
  { certFile: "client.pem", keyFile: "client-key.pem" },
])("rejects a client certificate that it would ignore: %o", (tls) => {
  expect(() => new Client({ endpoints: ["https://127.0.0.1:1"], tls })).toThrow("tls takes either");
});
