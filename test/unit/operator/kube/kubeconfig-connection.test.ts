import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { stringify } from "yaml";
import { systemClock } from "#/operator/kube/clock.ts";
import { podKind } from "#/operator/kube/kinds.ts";
import { KubeClient } from "#/operator/kube/kube-client.ts";
import { kubeconfigConnection } from "#/operator/kube/kubeconfig-connection.ts";
import { TestCA, type CertificateFiles } from "#/test/support/tls/certificates.ts";

let folder: string;
let ca: TestCA;
let otherCA: TestCA;
let serverCertificate: CertificateFiles;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "kvorum-kubeconfig-"));
  ca = await TestCA.make(folder, "one");
  otherCA = await TestCA.make(folder, "other");
  serverCertificate = await ca.issue("server", ["127.0.0.1"]);
});
afterAll(() => rmSync(folder, { recursive: true }));

const context = (name: string, namespace?: string) => ({
  name,
  context: { cluster: "c", user: "u", ...(namespace !== undefined && { namespace }) },
});

/** Writes a kubeconfig with one cluster, two contexts that use it, and a third context without a cluster. */
function writeKubeconfig(cluster: object, user: object): string {
  const file = join(folder, "kubeconfig");
  const config = {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "c", cluster: { server: "https://127.0.0.1:1", ...cluster } }],
    users: [{ name: "u", user }],
    contexts: [context("first", "team-a"), context("second"), { name: "incomplete", context: { cluster: "" } }],
    "current-context": "first",
  };
  writeFileSync(file, stringify(config));
  return file;
}

describe("a kubeconfig", () => {
  test("a kubeconfig provides the server, the context's namespace and the token", async () => {
    const file = writeKubeconfig({ "insecure-skip-tls-verify": true }, { token: "secret" });
    const connection = kubeconfigConnection({ file });
    expect(connection).toMatchObject({ server: "https://127.0.0.1:1", namespace: "team-a" });
    expect(await connection.credentials()).toMatchObject({
      headers: { Authorization: "Bearer secret" },
      tls: { rejectUnauthorized: false },
    });
    expect(kubeconfigConnection({ file, context: "second" }).namespace).toBeUndefined();
  });

  test("a kubeconfig can specify basic authentication with a user name and a password", async () => {
    const connection = kubeconfigConnection({ file: writeKubeconfig({}, { username: "me", password: "pw" }) });
    const { headers } = await connection.credentials();
    expect(headers["Authorization"]).toBe(`Basic ${Buffer.from("me:pw").toString("base64")}`);
  });

  test.each<[what: string, choice: () => object, message: RegExp]>([
    ["no file", () => ({ file: join(folder, "none") }), /the kubeconfig .*none cannot be read: ENOENT/],
    [
      "no such context",
      () => ({ file: writeKubeconfig({}, {}), context: "x" }),
      /no context "x" \(contexts: first, second/,
    ],
    [
      "plain HTTP",
      () => ({ file: writeKubeconfig({ server: "http://x" }, {}) }),
      /plain HTTP: .*insecure-skip-tls-verify/,
    ],
  ])("an unusable kubeconfig is rejected with the reason: %s", (_label, choice, message) => {
    expect(() => kubeconfigConnection(choice())).toThrow(message);
  });
});

/** Starts a server that responds with the common name of the client's certificate. */
async function listen(): Promise<{ readonly url: string; stop(): void }> {
  const options = {
    cert: readFileSync(serverCertificate.certFile),
    key: readFileSync(serverCertificate.keyFile),
    ca: readFileSync(ca.caFile),
    requestCert: true,
    rejectUnauthorized: false,
  };
  const server = createServer(options, (request, response) => {
    const socket = request.socket as TLSSocket;
    const name = socket.authorized ? String(socket.getPeerCertificate().subject.CN) : "nobody";
    response.end(JSON.stringify({ kind: "Pod", metadata: { name, uid: String(socket.remotePort) } }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `https://127.0.0.1:${String((server.address() as AddressInfo).port)}`;
  return {
    url,
    stop: () => {
      server.closeAllConnections();
      server.close();
    },
  };
}

const createClient = (file: string) =>
  new KubeClient({ connection: kubeconfigConnection({ file }), clock: systemClock, random: () => 0, userAgent: "t" });
const get = (client: KubeClient) => client.get(podKind, { namespace: "a", name: "p" }, { attemptsMax: 1 });
const base64 = (file: string) => readFileSync(file).toString("base64");

describe("TLS", () => {
  test("the client verifies the server against the kubeconfig's CA, and presents its own certificate", async () => {
    const server = await listen();
    const { certFile, keyFile } = await ca.issue("operator", [], "the-operator");
    const user = { "client-certificate-data": base64(certFile), "client-key-data": base64(keyFile) };
    const client = createClient(writeKubeconfig({ server: server.url, "certificate-authority": ca.caFile }, user));
    const clientWithWrongCA = createClient(
      writeKubeconfig({ server: server.url, "certificate-authority": otherCA.caFile }, user),
    );
    expect((await get(client)).metadata.name).toBe("the-operator");
    await expect(get(clientWithWrongCA)).rejects.toMatchObject({ fault: { kind: "Unavailable", isSent: false } });
    client.close();
    clientWithWrongCA.close();
    server.stop();
  });

  test("the connection is reused until the certificate changes on disk, and the next call uses the new certificate", async () => {
    const server = await listen();
    const first = await ca.issue("first", [], "first");
    const second = await ca.issue("second", [], "second");
    const certificate = join(folder, "rotated.crt");
    const key = join(folder, "rotated.key");
    const rotate = ({ certFile, keyFile }: CertificateFiles) => {
      writeFileSync(certificate, readFileSync(certFile));
      writeFileSync(key, readFileSync(keyFile));
    };
    rotate(first);
    const user = { "client-certificate": certificate, "client-key": key };
    const client = createClient(writeKubeconfig({ server: server.url, "certificate-authority": ca.caFile }, user));
    const before = await get(client);
    expect((await get(client)).metadata.uid).toBe(before.metadata.uid);
    rotate(second);
    expect([before.metadata.name, (await get(client)).metadata.name]).toEqual(["first", "second"]);
    client.close();
    server.stop();
  });
});
