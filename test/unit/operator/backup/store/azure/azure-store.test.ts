import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { AzureStore } from "#/operator/backup/store/azure/azure-store.ts";
import { bytesSource } from "#/operator/backup/store/object-store.ts";
import { openStore } from "#/operator/backup/store/open-store.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

// The tests in test/external/operator/backup run the store against the Azurite emulator. These tests cover responses that Azurite never
// sends.

afterEach(() => {
  vi.unstubAllEnvs();
});

async function storeWithServer(
  respond: (request: IncomingMessage, response: ServerResponse) => void,
  idleTimeoutMs?: number,
) {
  const server = createServer((request, response) => request.resume().on("end", () => respond(request, response)));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const endpoint = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}/account`;
  const credential = { accountKey: btoa("key") };
  const store = new AzureStore(
    { account: "account", container: "c", endpoint, credential, idleTimeoutMs },
    testJobDependencies(),
  );
  onTestFinished(() => {
    store.close();
    server.close().closeAllConnections();
  });
  return store;
}

function refuse(response: ServerResponse, status: number, code: string): void {
  response.writeHead(status, { "x-ms-error-code": code, "content-type": "application/xml" });
  response.end(`<Error><Code>${code}</Code><Message>no\nRequestId:1234</Message></Error>`);
}

test.each([
  [403, "AuthenticationFailed", "AccessDenied", "the accountKey in its Secret"],
  [403, "AuthorizationPermissionMismatch", "AccessDenied", "Storage Blob Data Contributor"],
  [403, "KeyBasedAuthenticationNotPermitted", "AccessDenied", "set the store's serviceAccountName"],
  [409, "BlobArchived", "Archived", "rehydrate the blob"],
  [503, "ServerBusy", "Unavailable", "will be retried"],
  [409, "SomethingNew", "Unexpected", "look up this code"],
])("%i %s maps to %s, and the message has a remedy but no request ID", async (status, code, fault, advice) => {
  const store = await storeWithServer((_, response) => refuse(response, status, code));
  const message = expect.stringMatching(new RegExp(`failed \\(${code}(: no)?\\); .*${advice}`));
  await expect(store.head("k")).rejects.toMatchObject({ fault, message });
  await expect(store.read("k", 0, 1)).rejects.toMatchObject({ fault, message });
});

test("a 404 from another kind of web server is not mistaken for a missing blob", async () => {
  const store = await storeWithServer((_, response) => response.writeHead(404).end("<h1>Not Found"));
  const failure = {
    fault: "Invalid",
    message: expect.stringMatching(/check the store's account, container and endpoint$/),
  };
  await expect(store.head("k")).rejects.toMatchObject(failure);
  await expect(store.read("k", 0, 1)).rejects.toMatchObject(failure);
});

test.each([
  ["its own", true],
  ["another upload's", false],
])("after the response to its commit is lost, an upload detects that the blob is %s", async (_label, isOwn) => {
  let committed: string | undefined;
  const store = await storeWithServer(({ method, url = "", headers, socket }, response) => {
    if (method === "HEAD" && committed === undefined) refuse(response, 404, "BlobNotFound");
    else if (method === "HEAD") response.writeHead(200, { "x-ms-meta-kvorumupload": isOwn ? committed : "x" }).end();
    else if (!url.includes("comp=blocklist")) response.writeHead(201).end();
    else if (committed === undefined) {
      committed = String(headers["x-ms-meta-kvorumupload"]);
      socket.destroy();
    } else refuse(response, 409, "BlobAlreadyExists");
  });
  const outcome = await store.put("k", bytesSource(Buffer.from("hello"))).catch((error: unknown) => error);
  expect(outcome).toMatchObject(isOwn ? { parts: 1 } : { fault: "AlreadyExists" });
});

test("a listing follows the continuation marker past an empty page", async () => {
  const pages: Record<string, [string[], string]> = { "": [["a"], "m1"], m1: [[], "m2"], m2: [["b"], ""] };
  const extraProperties = {
    a: "",
    b: "<Last-Modified>Thu, 01 Jan 1970 00:00:07 GMT</Last-Modified><AccessTier>Archive</AccessTier>",
  };
  const store = await storeWithServer(({ url }, response) => {
    const [names, next] = pages[new URLSearchParams(url?.split("?")[1]).get("marker") ?? ""];
    const blobs = names.map(
      (name) =>
        `<Blob><Name>${name}</Name><Properties><Content-Length>3</Content-Length>${extraProperties[name]}</Properties></Blob>`,
    );
    response.writeHead(200, { "content-type": "application/xml" });
    response.end(
      `<EnumerationResults><Blobs>${blobs.join("")}</Blobs><NextMarker>${next}</NextMarker></EnumerationResults>`,
    );
  });
  expect(await Array.fromAsync(store.list(""))).toEqual([
    { key: "a", size: 3, isArchived: false },
    { key: "b", size: 3, modifiedMs: 7000, isArchived: true },
  ]);
});

test.each(["before its headers", "in its body"])("a response that stalls %s is requested again", async (where) => {
  let attempts = 0;
  const store = await storeWithServer((_, response) => {
    const isFirst = ++attempts === 1;
    if (isFirst && where === "before its headers") return;
    response.writeHead(206, { "content-length": "5", etag: '"e"' }).write("hel");
    if (!isFirst) response.end("lo");
  }, 500);
  expect(Buffer.from(await store.read("k", 0, 5)).toString()).toBe("hello");
});

test.each([
  [undefined, "ReferenceNotFound", /spec.azure.credentialsSecretRef, with the key accountKey$/],
  ["", "StoreRefused", /is not an account key/],
  ["DefaultEndpointsProtocol=https;AccountName=a;AccountKey=c2VjcmV0", "StoreRefused", /not a connection string/],
])("rejects the account key %o without revealing it", async (key, code, message) => {
  const folder = tempFolder();
  if (key !== undefined) writeFileSync(join(folder, "accountKey"), key);
  const flags = { store: "az://c", azureAccount: "account", azureCredentialsFolder: folder };
  const error = await openStore(flags, testJobDependencies()).catch((reason: unknown) => reason);
  expect(error).toMatchObject({ code, message: expect.stringMatching(message) });
  expect(String(error)).not.toContain("c2VjcmV0");
});

test("explains what to set if the workload identity webhook has not modified the pod", async () => {
  vi.stubEnv("AZURE_CLIENT_ID", "");
  await expect(openStore({ store: "az://c", azureAccount: "account" }, testJobDependencies())).rejects.toMatchObject({
    code: "StoreRefused",
    message: expect.stringMatching(/AZURE_CLIENT_ID.* not set.*azure.workload.identity\/client-id$/),
  });
});
