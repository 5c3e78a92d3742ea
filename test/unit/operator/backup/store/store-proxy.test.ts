import { writeFileSync } from "node:fs";
import { createServer, request, type IncomingMessage } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { bytesSource } from "#/operator/backup/store/object-store.ts";
import { openStore, type StoreFlags } from "#/operator/backup/store/open-store.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { fakeS3 } from "#/test/support/backup/fake-s3.ts";
import { fakeSts } from "#/test/support/backup/fake-sts.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/** A host name that only the proxy can resolve, so a request that bypasses the proxy fails. */
const PROXY_ONLY_HOST = "behind-the-proxy.invalid";
const PASSWORD = "p@ss:w%rd/";
/** An object that is large enough to trigger a multipart upload and the SDK's `Expect: 100-continue`. */
const LARGE_OBJECT = Buffer.alloc(9 << 20, 7);

afterEach(() => {
  vi.unstubAllEnvs();
});

const hasProxyCredentials = ({ headers }: IncomingMessage): boolean =>
  headers["proxy-authorization"] === `Basic ${btoa(`backup:${PASSWORD}`)}`;
const withProxyOnlyHost = (url: string): string => url.replace("127.0.0.1", PROXY_ONLY_HOST);

/** Starts a proxy that requires authentication and routes every host name to this machine. */
async function startProxy(): Promise<{ readonly url: string; readonly targets: readonly string[] }> {
  const targets: string[] = [];
  const server = createServer((incoming, response) => {
    const { port, pathname, search, host } = new URL(incoming.url ?? "");
    targets.push(host);
    if (!hasProxyCredentials(incoming)) return void response.writeHead(407).end();
    const options = {
      host: "127.0.0.1",
      port,
      path: pathname + search,
      method: incoming.method,
      headers: incoming.headers,
    };
    incoming.pipe(
      request(options, (upstream) => upstream.pipe(response.writeHead(upstream.statusCode ?? 502, upstream.headers))),
    );
  });
  server.on("connect", (incoming, socket) => {
    targets.push(incoming.url ?? "");
    if (!hasProxyCredentials(incoming)) return void socket.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
    socket.write("HTTP/1.1 200 Connection established\r\n\r\n");
    pipeline(socket, connect(Number(incoming.url?.split(":")[1]), "127.0.0.1"), socket, () => {});
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`, targets };
}

async function fixture({ hasTls = true, password = PASSWORD } = {}) {
  const folder = tempFolder();
  const files = { accessKeyId: "id", secretAccessKey: "secret", username: "backup", password, token: "of-the-pod" };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const ca = await TestCA.make(folder, "private");
  const certificate = await ca.issue("server", [PROXY_ONLY_HOST, "127.0.0.1"]);
  const [s3, proxy] = [await fakeS3(undefined, hasTls ? certificate : undefined), await startProxy()];
  const flags = {
    store: "s3://b",
    s3Endpoint: withProxyOnlyHost(s3.endpoint),
    s3ForcePathStyle: true,
    s3CaFile: ca.caFile,
    s3CredentialsFolder: folder,
    s3Proxy: proxy.url,
    s3ProxyCredentialsFolder: folder,
  };
  return { s3, proxy, flags, certificate, tokenFile: join(folder, "token") };
}

async function put(flags: StoreFlags, bytes = Buffer.from("hello")): Promise<void> {
  const store = await openStore(flags, testJobDependencies({ pause: () => Promise.resolve() }));
  onTestFinished(() => store.close());
  await store.put("k", bytesSource(bytes));
}

test.each([true, false])("a large upload goes through the proxy (TLS: %s)", async (hasTls) => {
  const { s3, flags } = await fixture({ hasTls });
  await put(flags, LARGE_OBJECT);
  expect(s3.objects.get("k")?.equals(LARGE_OBJECT)).toBe(true);
});

test("a large upload to a host in noProxy bypasses the proxy and trusts the private CA", async () => {
  const { s3, proxy, flags } = await fixture();
  await put({ ...flags, s3Endpoint: s3.endpoint, s3NoProxy: ".example.com,127.0.0.1" }, LARGE_OBJECT);
  expect(s3.objects.get("k")?.equals(LARGE_OBJECT)).toBe(true);
  expect(proxy.targets).toEqual([]);
});

test.each(["the store", "EKS"])(
  "the STS server that %s specifies is reached through the proxy",
  async (configuredBy) => {
    const { s3, flags, certificate, tokenFile } = await fixture();
    const endpoint = withProxyOnlyHost((await fakeSts(certificate, "of-the-role")).endpoint);
    if (configuredBy === "EKS") {
      vi.stubEnv("AWS_ROLE_ARN", "arn:aws:iam::111122223333:role/etcd-backups");
      vi.stubEnv("AWS_WEB_IDENTITY_TOKEN_FILE", tokenFile);
      vi.stubEnv("AWS_ENDPOINT_URL_STS", endpoint);
      vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
    }
    const sts = configuredBy === "EKS" ? {} : { s3StsEndpoint: endpoint, s3TokenFile: tokenFile };
    await put({ ...flags, s3CredentialsFolder: undefined, ...sts });
    expect(s3.requests.at(-1)?.accessKeyId).toBe("of-the-role");
  },
);

test("the error for rejected proxy credentials names the store's field and does not reveal the password", async () => {
  const { flags } = await fixture({ password: "hunter2" });
  const message = await put(flags).catch(String);
  expect(message).toMatch(/407.*check the store's spec.s3.proxy/);
  expect(message).not.toContain("hunter2");
});

test("uploads to Google Cloud Storage omit If-None-Match, which that service supports only for reads", async () => {
  // The proxy routes this host name to the mock.
  const { s3, flags } = await fixture({ hasTls: false });
  const s3Endpoint = s3.endpoint.replace("127.0.0.1", "storage.googleapis.com");
  await put({ ...flags, s3Endpoint }, LARGE_OBJECT);
  await put({ ...flags, s3Endpoint, store: "s3://b/small" });
  expect([...s3.objects.keys()]).toEqual(["k", "small/k"]);
  expect(s3.requests.filter(({ ifNoneMatch }) => ifNoneMatch !== undefined)).toEqual([]);
});
