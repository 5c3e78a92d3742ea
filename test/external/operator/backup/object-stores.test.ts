import { randomBytes, randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { bytesSource, type ObjectStore } from "#/operator/backup/store/object-store.ts";
import { openStore } from "#/operator/backup/store/open-store.ts";
import { AZURE_ACCOUNT, AZURE_KEY, startAzurite } from "#/test/support/backup/azurite.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { S3Gateway } from "#/test/support/backup/s3-gateway.ts";
import { TcpProxy, type ProxiedConnection } from "#/test/support/network/tcp-proxy.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const MEBIBYTE = 1 << 20;
const LARGE = randomBytes(20 * MEBIBYTE + 12);
const HELLO = Buffer.from("hello");

const KINDS = [
  {
    name: "S3",
    start: (folder: string) => S3Gateway.start(folder),
    keys: { accessKeyId: "kvorum", secretAccessKey: "not-a-secret" },
    wrongKeys: { secretAccessKey: "wrong" },
    flags: (path: string, url: string, folder: string) => ({
      store: `s3://${path}`,
      s3Endpoint: url,
      s3ForcePathStyle: true,
      s3CredentialsFolder: folder,
    }),
    missing: /NoSuchBucket.*create the bucket/,
  },
  {
    name: "Azure",
    start: (folder: string) => startAzurite(folder),
    keys: { accountKey: `${AZURE_KEY}\r\n` },
    wrongKeys: { accountKey: btoa("wrong") },
    flags: (path: string, url: string, folder: string) => ({
      store: `az://${path}`,
      azureAccount: AZURE_ACCOUNT,
      azureEndpoint: `${url}/${AZURE_ACCOUNT}`,
      azureCredentialsFolder: folder,
    }),
    missing: /ContainerNotFound.*create the container/,
  },
];

async function listObjects(store: ObjectStore, prefix = "") {
  return (await Array.fromAsync(store.list(prefix))).map(({ key, size }) => `${key}:${String(size)}`).toSorted();
}

describe.each(KINDS)("$name", ({ start, keys, wrongKeys, flags, missing }) => {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-store-"));
  let server: { readonly port: number; stop(): Promise<void> };
  beforeAll(async () => {
    server = await start(folder);
  });
  afterAll(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  /** Opens a store under its own prefix, behind a proxy that can close connections. */
  async function open({
    path = `backups/${randomUUID()}`,
    otherKeys = {},
    onSent = (_connection: ProxiedConnection): void => {},
  } = {}) {
    const credentials = tempFolder();
    for (const [name, text] of Object.entries({ ...keys, ...otherKeys })) writeFileSync(join(credentials, name), text);
    const proxy = await TcpProxy.start(server.port, onSent);
    const dependencies = testJobDependencies();
    const store = await openStore(flags(path, `http://127.0.0.1:${String(proxy.port)}`, credentials), dependencies);
    onTestFinished(() => {
      store.close();
      proxy.stop();
    });
    return { store, path, proxy, lines: dependencies.lines };
  }

  test.each([
    ["an empty object", Buffer.alloc(0), 1],
    ["a small object", HELLO, 1],
    ["a large object", LARGE, 3],
  ])("%s is stored completely", async (_label, bytes, parts) => {
    const { store } = await open();
    expect(await store.put("a/b", bytesSource(bytes))).toEqual({ parts });
    expect(await store.head("a/b")).toEqual({ key: "a/b", size: bytes.length });
    expect(bytes.equals(await store.read("a/b", 0, bytes.length))).toBe(true);
  });

  test("a range that spans two parts is read exactly", async () => {
    const { store } = await open();
    await store.put("k", bytesSource(LARGE));
    const from = 8 * MEBIBYTE - 5;
    expect(LARGE.subarray(from, from + 10).equals(await store.read("k", from, 10))).toBe(true);
  });

  test("a key with spaces, percent signs and non-ASCII characters is preserved", async () => {
    const { store } = await open();
    const key = "imports/a b+c%41?d=é#.db";
    await store.put(key, bytesSource(HELLO));
    expect(await listObjects(store)).toEqual([`${key}:5`]);
    expect(HELLO.equals(await store.read(key, 0, 5))).toBe(true);
  });

  test("a listing returns the objects under its prefix, and deletion is idempotent", async () => {
    const { store } = await open();
    for (const key of ["a/1", "a/2/x", "ab", "b/1"]) await store.put(key, bytesSource(HELLO));
    expect(await listObjects(store, "a/")).toEqual(["a/1:5", "a/2/x:5"]);
    await store.delete("a/1");
    await store.delete("a/1");
    expect(await listObjects(store)).toEqual(["a/2/x:5", "ab:5", "b/1:5"]);
    expect(await store.head("a/1")).toBeUndefined();
    await expect(store.read("a/1", 0, 1)).rejects.toMatchObject({ fault: "NotFound" });
  });

  test("an object is never overwritten, even if it appears during the upload", async () => {
    const { store } = await open();
    let competingPut: Promise<unknown> | undefined;
    const read = async (position: number, length: number) => {
      await (competingPut ??= store.put("k", bytesSource(HELLO)));
      return LARGE.subarray(position, position + length);
    };
    await expect(store.put("k", { size: LARGE.length, read })).rejects.toMatchObject({ fault: "AlreadyExists" });
    await expect(store.put("k", bytesSource(LARGE))).rejects.toMatchObject({ fault: "AlreadyExists" });
    expect(await listObjects(store)).toEqual(["k:5"]);
  });

  test("a part is sent again if its connection is closed", async () => {
    let cuts = 0;
    const { store, lines } = await open({
      onSent: (connection) => {
        if (connection.sentBytes > 3 * MEBIBYTE && cuts++ === 0) connection.cut();
      },
    });
    await store.put("k", bytesSource(LARGE));
    expect(lines.filter((line) => /^sending part .*attempt 2/.test(line))).toHaveLength(1);
    expect(LARGE.equals(await store.read("k", 0, LARGE.length))).toBe(true);
  });

  test("an outage during an upload leaves no object, and the upload can be repeated", async () => {
    const { store, path, proxy } = await open({
      onSent: ({ sentBytes }) => {
        if (sentBytes > 6 * MEBIBYTE) proxy.stop();
      },
    });
    await expect(store.put("k", bytesSource(LARGE))).rejects.toMatchObject({
      fault: "Unavailable",
      message: expect.stringMatching(/sending part \d of 3 failed \(ECONNREFUSED/),
    });
    const { store: later } = await open({ path });
    expect([await listObjects(later), await later.head("k")]).toEqual([[], undefined]);
    await later.put("k", bytesSource(LARGE));
    expect(LARGE.equals(await later.read("k", 0, LARGE.length))).toBe(true);
  });

  test.each([
    ["a wrong key", { otherKeys: wrongKeys }, "AccessDenied", /check the (store's )?credentials/],
    ["a missing bucket or container", { path: "nowhere" }, "Invalid", missing],
  ])(
    "%s fails every operation without retries, and the error names the cause",
    async (_label, options, fault, message) => {
      const { store, lines } = await open(options);
      const failure = { fault, message: expect.stringMatching(message) };
      await expect(store.head("k")).rejects.toMatchObject(failure);
      await expect(store.put("k", bytesSource(HELLO))).rejects.toMatchObject(failure);
      await expect(store.read("k", 0, 1)).rejects.toMatchObject(failure);
      await expect(store.delete("k")).rejects.toMatchObject(failure);
      await expect(listObjects(store)).rejects.toMatchObject(failure);
      expect(lines).toEqual([]);
    },
  );
});
