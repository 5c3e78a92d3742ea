import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { comparableResponse } from "#/test/support/clients/comparable-responses.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";

const KEYS = {
  rsa: () => generateKeyPairSync("rsa", { modulusLength: 2048 }),
  p256: () => generateKeyPairSync("ec", { namedCurve: "P-256" }),
  p521: () => generateKeyPairSync("ec", { namedCurve: "P-521" }),
  ed25519: () => generateKeyPairSync("ed25519"),
};

/** Writes new keys to files and returns the `--auth-token` flag that refers to them. */
function authTokenFlag(signMethod: string, kind: keyof typeof KEYS | "secret"): string {
  const folder = tempFolder();
  const [privateFile, publicFile] = [join(folder, "private"), join(folder, "public")];
  if (kind === "secret") {
    writeFileSync(privateFile, "a secret that both of them know");
    return `--auth-token=jwt,priv-key=${privateFile},sign-method=${signMethod},ttl=10m`;
  }
  const { privateKey, publicKey } = KEYS[kind]();
  writeFileSync(privateFile, privateKey.export({ type: "pkcs8", format: "pem" }));
  writeFileSync(publicFile, publicKey.export({ type: "spki", format: "pem" }));
  return `--auth-token=jwt,pub-key=${publicFile},priv-key=${privateFile},sign-method=${signMethod},ttl=10m`;
}

/** Reduces a successful response to "good", because its content does not matter. Returns an error text unchanged. */
function classifyResponse(text: string): string {
  return text.startsWith("{") ? "good" : text;
}

test.each([
  ["RS256", "rsa"],
  ["PS384", "rsa"],
  ["ES256", "p256"],
  ["ES512", "p521"],
  ["EdDSA", "ed25519"],
  ["HS512", "secret"],
] as const)("%s: Kvorum and etcd accept each other's tokens until the auth store changes", async (method, kind) => {
  const flag = authTokenFlag(method, kind);
  const servers = await Promise.all([startEtcd(tempFolder(), flag), startKvorum(tempFolder(), flag)]);
  const clients = servers.map(({ clientUrl }) => new Client({ endpoints: [clientUrl] }));
  const tokens: string[] = [];
  for (const client of clients) {
    await client.auth.userAdd({ name: "root", password: "rootpw" });
    await client.auth.userGrantRole({ user: "root", role: "root" });
    await client.auth.authEnable({});
    tokens.push((await client.auth.authenticate({ name: "root", password: "rootpw" })).token);
  }
  const readWithEachToken = async (): Promise<readonly string[]> => {
    const responses: string[] = [];
    for (const client of clients) {
      for (const token of [...tokens, `${tokens[0]}x`]) {
        const make = () => client.kv.range({ key: Buffer.from("a") }, { metadata: { token } });
        responses.push((await comparableResponse({ name: "", make }, client)).text);
      }
    }
    return responses;
  };
  const invalidTokenError = "error 16: etcdserver: invalid auth token";
  expect((await readWithEachToken()).map(classifyResponse)).toEqual([
    "good",
    "good",
    invalidTokenError,
    "good",
    "good",
    invalidTokenError,
  ]);
  for (const client of clients) await client.auth.roleAdd({ name: "new" }, { metadata: { token: tokens[0]! } });
  const oldRevisionError = "error 3: etcdserver: revision of auth store is old";
  expect((await readWithEachToken()).map(classifyResponse)).toEqual([
    oldRevisionError,
    oldRevisionError,
    invalidTokenError,
    oldRevisionError,
    oldRevisionError,
    invalidTokenError,
  ]);
  for (const client of clients) client.close();
});
