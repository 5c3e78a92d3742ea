import { expect, onTestFinished, test } from "vitest";
import { bytesSource, type ObjectSource } from "#/operator/backup/store/object-store.ts";
import { S3Store, type S3Options } from "#/operator/backup/store/s3/s3-store.ts";
import { partBytesFor, UploadParts } from "#/operator/backup/store/upload-parts.ts";
import { fakeS3, type FakeS3 } from "#/test/support/backup/fake-s3.ts";

const MEBIBYTE = 1024 * 1024;

function createStore(fake: FakeS3, options: Partial<S3Options> = {}) {
  const lines: string[] = [];
  const store = new S3Store(
    {
      bucket: "b",
      endpoint: fake.endpoint,
      region: undefined,
      forcePathStyle: true,
      credentials: { accessKeyId: "id", secretAccessKey: "secret" },
      partBytes: 5 * MEBIBYTE,
      ...options,
    },
    { pause: () => Promise.resolve(), log: (line) => lines.push(line) },
  );
  onTestFinished(() => store.close());
  return { store, lines };
}

/** Returns bytes in which every 32-bit word holds its own offset. */
function patternedBytes(size: number): Buffer {
  const bytes = Buffer.alloc(size);
  for (let offset = 0; offset + 4 <= size; offset += 4) bytes.writeUInt32LE(offset, offset);
  return bytes;
}

const largeContent = patternedBytes(23 * MEBIBYTE + 12);
const largeSource: ObjectSource = {
  size: largeContent.length,
  read(position, length, into) {
    largeContent.copy(into, 0, position, position + length);
    return Promise.resolve(into.subarray(0, length));
  },
};
const operations = (fake: FakeS3): string[] => fake.requests.map(({ operation }) => operation);

test("uploads a small object in one request, on the condition that it does not exist", async () => {
  const fake = await fakeS3();
  const { store } = createStore(fake);
  expect(await store.put("a/b", bytesSource(Buffer.from("hello")))).toEqual({ parts: 1 });
  expect(fake.objects.get("a/b")?.toString()).toBe("hello");
  expect(operations(fake)).toEqual(["GetObject", "PutObject"]);
  expect(fake.requests.at(-1)?.ifNoneMatch).toBe("*");
  expect(await store.head("a/b")).toEqual({ key: "a/b", size: 5 });
  fake.objects.set("empty", Buffer.alloc(0));
  expect(await store.head("empty")).toEqual({ key: "empty", size: 0 });
  expect(Buffer.from(await store.read("a/b", 1, 3)).toString()).toBe("ell");
  expect(await store.read("a/b", 2, 0)).toEqual(new Uint8Array());
});

test("uploads a large object intact in parts, with at most partsInFlight at a time", async () => {
  const fake = await fakeS3();
  const { store } = createStore(fake, { partsInFlight: 2 });
  expect(await store.put("big", largeSource)).toEqual({ parts: 5 });
  expect(fake.objects.get("big")?.equals(largeContent)).toBe(true);
  expect(fake.maxConcurrentUploads).toBe(2);
  expect(fake.requests.at(-1)).toMatchObject({ operation: "CompleteMultipartUpload", ifNoneMatch: "*" });
});

test("resends only the part whose connection was closed", async () => {
  const fake = await fakeS3(({ operation, part, attempt }) =>
    operation === "UploadPart" && part === 3 && attempt <= 2 ? "cut" : undefined,
  );
  const { store, lines } = createStore(fake);
  await store.put("big", largeSource);
  expect(fake.objects.get("big")?.equals(largeContent)).toBe(true);
  expect(fake.requests.filter(({ part }) => part > 0)).toHaveLength(7);
  expect(lines.filter((line) => line.startsWith("sending part 3 of 5: bucket b"))).toHaveLength(2);
});

test.each(["CreateMultipartUpload", "UploadPart", "CompleteMultipartUpload"])(
  "an upload succeeds although the response to %s is lost",
  async (lostOperation) => {
    const fake = await fakeS3(({ operation, attempt }) =>
      operation === lostOperation && attempt === 1 ? "cutAfter" : undefined,
    );
    const { store } = createStore(fake);
    await store.put("big", largeSource);
    expect(fake.objects.get("big")?.equals(largeContent)).toBe(true);
  },
);

test("the upload of a small object succeeds although its response is lost", async () => {
  const fake = await fakeS3(({ operation, attempt }) =>
    operation === "PutObject" && attempt === 1 ? "cutAfter" : undefined,
  );
  await createStore(fake).store.put("a", bytesSource(Buffer.from("hello")));
  expect(fake.objects.get("a")?.toString()).toBe("hello");
});

test("aborts an upload that cannot complete, and leaves no object and no parts", async () => {
  const fake = await fakeS3(({ operation, part }) => (operation === "UploadPart" && part === 2 ? "cut" : undefined));
  const { store } = createStore(fake);
  await expect(store.put("big", largeSource)).rejects.toMatchObject({
    fault: "Unavailable",
    message: expect.stringMatching(/^bucket b at http.*: sending part 2 of 5 failed/) as string,
  });
  expect(fake.requests.filter(({ part }) => part === 2)).toHaveLength(6);
  expect([fake.objects.size, fake.uploads.size]).toEqual([0, 0]);
});

test("does not retry a request that was denied", async () => {
  const fake = await fakeS3(({ operation }) => (operation === "UploadPart" ? [403, "AccessDenied"] : undefined));
  const { store } = createStore(fake, { partsInFlight: 1 });
  await expect(store.put("big", largeSource)).rejects.toMatchObject({ fault: "AccessDenied" });
  expect(operations(fake).filter((name) => name === "UploadPart")).toHaveLength(1);
  expect(fake.uploads.size).toBe(0);
});

test("refuses to overwrite an object, before uploading any data", async () => {
  const fake = await fakeS3();
  fake.objects.set("big", Buffer.from("first"));
  const { store } = createStore(fake);
  await expect(store.put("big", largeSource)).rejects.toMatchObject({
    fault: "AlreadyExists",
    message: expect.stringContaining("big already exists; backups are never overwritten") as string,
  });
  expect(operations(fake)).toEqual(["GetObject"]);
});

test.each([
  ["a small object", bytesSource(Buffer.from("second"))],
  ["a large object", largeSource],
])("the upload of %s does not overwrite an object that another client writes concurrently", async (_label, source) => {
  const fake: FakeS3 = await fakeS3(({ operation }) => {
    if (operation === "PutObject" || operation === "UploadPart") fake.objects.set("k", Buffer.from("first"));
    return undefined;
  });
  await expect(createStore(fake).store.put("k", source)).rejects.toMatchObject({ fault: "AlreadyExists" });
  expect(fake.objects.get("k")?.toString()).toBe("first");
});

test.each([
  ["PutObject", bytesSource(Buffer.from("hello"))],
  ["CompleteMultipartUpload", largeSource],
])("retries %s without If-None-Match if the server does not support it", async (conditionalOperation, source) => {
  const fake = await fakeS3(({ operation, ifNoneMatch }) =>
    operation === conditionalOperation && ifNoneMatch !== undefined ? [501, "NotImplemented"] : undefined,
  );
  await createStore(fake).store.put("k", source);
  expect(fake.objects.get("k")?.length).toBe(source.size);
});

test("removes the parts of a killed upload of the same object, and keeps those of other objects", async () => {
  const fake = await fakeS3();
  fake.uploads.set("old", { key: "big", parts: new Map() });
  fake.uploads.set("other", { key: "big/other", parts: new Map() });
  await createStore(fake).store.put("big", largeSource);
  expect([...fake.uploads.keys()]).toEqual(["other"]);
});

test("uploads even if the server denies the listing of incomplete uploads", async () => {
  const fake = await fakeS3(({ operation }) =>
    operation === "ListMultipartUploads" ? [403, "AccessDenied"] : undefined,
  );
  const { store, lines } = createStore(fake);
  await store.put("big", largeSource);
  expect(lines[0]).toMatch(/^could not check for incomplete uploads of big/);
});

test("aborts the upload with the source's own error if the source fails", async () => {
  const fake = await fakeS3();
  const failing: ObjectSource = {
    size: largeContent.length,
    read: () => Promise.reject(new Error("the disk is gone")),
  };
  await expect(createStore(fake).store.put("big", failing)).rejects.toThrow("the disk is gone");
  expect([fake.objects.size, fake.uploads.size]).toEqual([0, 0]);
});

test("retries a range read whose connection was closed", async () => {
  const fake = await fakeS3(({ operation, attempt }) => (operation === "GetObject" && attempt < 3 ? "cut" : undefined));
  fake.objects.set("big", largeContent);
  expect(Buffer.from(await createStore(fake).store.read("big", 8, 1000)).equals(largeContent.subarray(8, 1008))).toBe(
    true,
  );
  expect(operations(fake)).toEqual(["GetObject", "GetObject", "GetObject"]);
});

test("lists all pages, and deletes an object idempotently", async () => {
  const fake = await fakeS3();
  const keys = ["a/1", "a/2", "a/3", "a/4", "a/5", "b/1"];
  for (const key of keys) fake.objects.set(key, Buffer.from(key));
  const { store } = createStore(fake);
  const found: string[] = [];
  for await (const { key, size } of store.list("a/")) found.push(`${key}:${String(size)}`);
  expect(found).toEqual(["a/1:3", "a/2:3", "a/3:3", "a/4:3", "a/5:3"]);
  await store.delete("a/1");
  await store.delete("a/1");
  expect(fake.objects.has("a/1")).toBe(false);
  expect(await store.head("a/1")).toBeUndefined();
  await expect(store.read("a/1", 0, 1)).rejects.toMatchObject({ fault: "NotFound" });
});

test("reports a store as unavailable after six attempts", async () => {
  const fake = await fakeS3(() => "cut");
  const { store } = createStore(fake);
  await expect(store.head("a")).rejects.toMatchObject({ fault: "Unavailable" });
  expect(fake.requests).toHaveLength(6);
});

test.each([
  [404, "NoSuchBucket", "Invalid", "create the bucket, or correct its name in the store"],
  [
    403,
    "SignatureDoesNotMatch",
    "AccessDenied",
    "check the credentials in the store's Secret, or the role of its ServiceAccount",
  ],
  [
    403,
    "AccessDenied",
    "AccessDenied",
    "grant this permission to the user in the store's Secret, or to the role of its ServiceAccount",
  ],
] as const)(
  "a lookup that gets %i %s fails instead of reporting a missing object",
  async (status, code, fault, advice) => {
    const fake = await fakeS3(() => [status, code]);
    await expect(createStore(fake).store.head("a")).rejects.toMatchObject({
      fault,
      message: expect.stringMatching(new RegExp(`looking up a failed \\(${code}: no\\); ${advice}$`)) as string,
    });
  },
);

test.each(["s3.example.com", "ftp://s3", "http://", "https://host/bucket"])("rejects the endpoint %s", (endpoint) => {
  expect(() => createStore({ endpoint } as FakeS3)).toThrow(
    `bucket b at ${endpoint}: the endpoint must have the form https://host or http://host:port`,
  );
});

test.each([
  [100 * MEBIBYTE, 8 * MEBIBYTE, 8 * MEBIBYTE],
  [100 * MEBIBYTE, 1 * MEBIBYTE, 5 * MEBIBYTE],
  [8000 * MEBIBYTE, 8 * MEBIBYTE, 8 * MEBIBYTE],
  [8001 * MEBIBYTE, 8 * MEBIBYTE, 9 * MEBIBYTE],
  [500_000 * MEBIBYTE, 8 * MEBIBYTE, 500 * MEBIBYTE],
])(
  "an object of %i bytes with a preferred part size of %i uses parts of %i bytes",
  (size, preferredPartBytes, expected) => {
    expect(partBytesFor(size, preferredPartBytes)).toBe(expected);
    expect(Math.ceil(size / partBytesFor(size, preferredPartBytes))).toBeLessThanOrEqual(1000);
  },
);

test.each([
  [8000, 4],
  [20_000, 3],
  [100_000, 1],
])("an object of %i MiB has %i parts in memory at once", async (mebibytes, expected) => {
  const buffers = new Set<unknown>();
  const read: ObjectSource["read"] = (_position, _length, buffer) => {
    buffers.add(buffer);
    return Promise.resolve(new Uint8Array());
  };
  await new UploadParts({ size: mebibytes * MEBIBYTE, read }, {}).send(
    () => Promise.resolve(),
    () => undefined,
  );
  expect(buffers.size).toBe(expected);
});
