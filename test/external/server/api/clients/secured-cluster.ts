import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "#/server/client/client.ts";
import { prefixEnd } from "#/server/client/prefix-end.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";

/** The connection details and credentials that a client needs. */
export interface SecuredCluster {
  /** The members' addresses as host:port, with a host name that the server certificate lists. */
  readonly endpoints: readonly string[];
  readonly caFile: string;
  readonly user: string;
  readonly password: string;
  /** The prefix of the keys that the user may access. */
  readonly prefix: string;
  destroy(): Promise<void>;
}

const PREFIX = "clients/";
/** The prefixes under which some client libraries store the keys of their locks and elections. */
const LIBRARY_PREFIXES = [`/locks/${PREFIX}`, `election/${PREFIX}`];
const USER = { name: "ann", password: "not-a-secret" };
const ROOT = { name: "root", password: "neither-this" };
/** The permission type that allows both reads and writes. */
const READ_WRITE = 2;

/**
 * Starts three members with TLS on the client port and auth enabled. Creates a user that may read and write under
 * `PREFIX` and `LIBRARY_PREFIXES`.
 */
export async function startSecuredCluster(binary: ServerBinary): Promise<SecuredCluster> {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-clients-"));
  const ca = await TestCA.make(folder, "clients");
  const { certFile, keyFile } = await ca.issue("member", ["localhost", "127.0.0.1"]);
  const flags = ["--cert-file", certFile, "--key-file", keyFile, "--auth-token", createJwtOptions(folder)];
  const cluster = await Cluster.create({ binary, size: 3, isTls: true, flags });
  const endpoints = cluster.endpoints.map((url) => `localhost:${new URL(url).port}`);
  const destroy = async (): Promise<void> => {
    await cluster.destroy();
    rmSync(folder, { recursive: true, force: true });
  };
  try {
    await cluster.start();
    await enableAuth(endpoints, ca.caFile);
  } catch (error) {
    await destroy();
    throw error;
  }
  return { endpoints, caFile: ca.caFile, user: USER.name, password: USER.password, prefix: PREFIX, destroy };
}

/**
 * Returns the `--auth-token` value for JWTs, which every member can verify by itself. Simple tokens reach the other
 * members through the Raft log, so a client that logs in on one member may open a stream on another before the token
 * arrives. That applies to both etcd and Kvorum.
 */
function createJwtOptions(folder: string): string {
  const { publicKey, privateKey } = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const [publicFile, privateFile] = [join(folder, "tokens.pub"), join(folder, "tokens.key")];
  writeFileSync(publicFile, publicKey);
  writeFileSync(privateFile, privateKey);
  return `jwt,pub-key=${publicFile},priv-key=${privateFile},sign-method=RS256,ttl=10m`;
}

async function enableAuth(endpoints: readonly string[], caFile: string): Promise<void> {
  const client = new Client({ endpoints, tls: { ca: readFileSync(caFile) } });
  try {
    await client.auth.userAdd(ROOT);
    await client.auth.roleAdd({ name: "root" });
    await client.auth.userGrantRole({ user: ROOT.name, role: "root" });
    await client.auth.userAdd(USER);
    await client.auth.roleAdd({ name: "clients" });
    for (const prefix of [PREFIX, ...LIBRARY_PREFIXES]) {
      const key = Buffer.from(prefix);
      const perm = { permType: READ_WRITE, key, rangeEnd: prefixEnd(key) };
      await client.auth.roleGrantPermission({ name: "clients", perm });
    }
    await client.auth.userGrantRole({ user: USER.name, role: "clients" });
    await client.auth.authEnable({});
  } finally {
    client.close();
  }
}
