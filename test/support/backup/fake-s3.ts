import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { atEnd } from "../harness/lifetime.ts";
import type { CertificateFiles } from "../tls/certificates.ts";

/** The details of a request that a test can inspect. */
export interface S3Request {
  /** "UploadPart", "GetObject" and so on. */
  readonly operation: string;
  readonly key: string;
  readonly part: number;
  readonly ifNoneMatch: string | undefined;
  /** The access key that signed the request. */
  readonly accessKeyId: string | undefined;
  /** How many times this operation has been requested for this key and part, starting at 1. */
  readonly attempt: number;
}

/**
 * A fault to inject into a request. `cut` closes the connection before the request takes effect, and `cutAfter` closes
 * it afterward. A pair is the HTTP status and the code of an error response.
 */
export type S3Fault = "cut" | "cutAfter" | readonly [status: number, code: string] | undefined;

/** The subset of S3 that client tests need, with fault injection. */
export interface FakeS3 {
  readonly endpoint: string;
  readonly objects: Map<string, Buffer>;
  readonly uploads: Map<string, { readonly key: string; readonly parts: Map<number, Buffer> }>;
  readonly requests: readonly S3Request[];
  /** The highest number of part uploads that were in flight at the same time. */
  readonly maxConcurrentUploads: number;
}

/** Starts a fake S3 server on a free port, with TLS if a certificate is given. It stops at the end of the test. */
export async function fakeS3(
  chooseFault: (request: S3Request) => S3Fault = () => undefined,
  tls?: CertificateFiles,
): Promise<FakeS3> {
  const objects: FakeS3["objects"] = new Map();
  const uploads: FakeS3["uploads"] = new Map();
  const requests: S3Request[] = [];
  const state = { now: 0, max: 0, uploads: 0 };
  const handleRequest = (request: IncomingMessage, response: ServerResponse): void => {
    const url = new URL(request.url ?? "/", "http://fake");
    const key = decodeURIComponent(url.pathname.split("/").slice(2).join("/"));
    const operation = operationOf(request.method ?? "", url.searchParams, key);
    const part = Number(url.searchParams.get("partNumber") ?? 0);
    const earlier = requests.filter(
      (previous) => previous.operation === operation && previous.key === key && previous.part === part,
    );
    const ifNoneMatch = request.headers["if-none-match"];
    const accessKeyId = /Credential=([^/]+)/.exec(request.headers.authorization ?? "")?.[1];
    const s3Request = { operation, key, part, ifNoneMatch, accessKeyId, attempt: earlier.length + 1 };
    requests.push(s3Request);
    state.max = Math.max(state.max, operation === "UploadPart" ? ++state.now : 0);
    const fault = chooseFault(s3Request);
    // Reject the `x-id` parameter, as Google Cloud Storage does for some operations.
    if (url.searchParams.has("x-id")) return sendError(response, 400, "InvalidArgument");
    if (fault === "cut") {
      request.once("data", () => request.socket.destroy());
      if (request.method !== "PUT") request.socket.destroy();
      if (operation === "UploadPart") state.now--;
      return;
    }
    void readBody(request).then((body) => {
      if (operation === "UploadPart") state.now--;
      if (fault !== undefined && fault !== "cutAfter") return sendError(response, ...fault);
      // Require a correct Content-MD5 header, as a bucket with Object Lock does.
      if (request.method === "PUT" && request.headers["content-md5"] !== hash("md5", body, "base64"))
        return sendError(response, 400, "InvalidRequest");
      const result = perform(s3Request, url.searchParams, request, body);
      if (fault === "cutAfter") request.socket.destroy();
      else if ("code" in result) sendError(response, result.status, result.code);
      else response.writeHead(result.status, result.headers).end(result.body);
    });
  };
  const server = tls
    ? createTlsServer({ cert: readFileSync(tls.certFile), key: readFileSync(tls.keyFile) }, handleRequest)
    : createServer(handleRequest);

  interface S3Response {
    readonly status: number;
    readonly headers?: Readonly<Record<string, string>>;
    readonly body?: Buffer | string;
  }

  function perform(
    { operation, key, part, ifNoneMatch }: S3Request,
    query: URLSearchParams,
    request: IncomingMessage,
    requestBody: Buffer,
  ): S3Response | { readonly status: number; readonly code: string } {
    const uploadId = query.get("uploadId") ?? "";
    const upload = uploads.get(uploadId);
    switch (operation) {
      case "PutObject":
        if (ifNoneMatch === "*" && objects.has(key)) return { status: 412, code: "PreconditionFailed" };
        objects.set(key, requestBody);
        return { status: 200, headers: { etag: '"e"' } };
      case "CreateMultipartUpload": {
        const id = `upload-${String(++state.uploads)}`;
        uploads.set(id, { key, parts: new Map() });
        return xml(`<InitiateMultipartUploadResult><UploadId>${id}</UploadId></InitiateMultipartUploadResult>`);
      }
      case "UploadPart":
        if (!upload) return { status: 404, code: "NoSuchUpload" };
        upload.parts.set(part, requestBody);
        return { status: 200, headers: { etag: `"part-${String(part)}"` } };
      case "CompleteMultipartUpload": {
        if (!upload) return { status: 404, code: "NoSuchUpload" };
        if (ifNoneMatch === "*" && objects.has(key)) return { status: 412, code: "PreconditionFailed" };
        const partNumbers = [...requestBody.toString().matchAll(/<PartNumber>(\d+)<\/PartNumber>/g)].map(([, number]) =>
          Number(number),
        );
        objects.set(key, Buffer.concat(partNumbers.map((number) => upload.parts.get(number) ?? Buffer.alloc(0))));
        uploads.delete(uploadId);
        return xml("<CompleteMultipartUploadResult></CompleteMultipartUploadResult>");
      }
      case "AbortMultipartUpload":
        uploads.delete(uploadId);
        return { status: 204 };
      case "ListMultipartUploads": {
        const all = [...uploads].map(
          ([id, pending]) => `<Upload><Key>${pending.key}</Key><UploadId>${id}</UploadId></Upload>`,
        );
        return xml(`<ListMultipartUploadsResult>${all.join("")}</ListMultipartUploadsResult>`);
      }
      case "ListObjectsV2":
        return xml(listing(objects, query));
      case "DeleteObject":
        objects.delete(key);
        return { status: 204 };
      default: {
        const object = objects.get(key);
        if (!object) return { status: 404, code: "NoSuchKey" };
        if (operation === "HeadObject") return { status: 200, headers: { "content-length": String(object.length) } };
        const [, from = "0", to = ""] = /bytes=(\d+)-(\d*)/.exec(request.headers.range ?? "") ?? [];
        if (Number(from) >= object.length) return { status: 416, code: "InvalidRange" };
        const body = object.subarray(Number(from), to === "" ? undefined : Number(to) + 1);
        const range = `bytes ${from}-${String(Number(from) + body.length - 1)}/${String(object.length)}`;
        return { status: 206, headers: { "content-range": range }, body };
      }
    }
  }

  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => {
    server.closeAllConnections();
    server.close();
  });
  const address = server.address();
  const port = typeof address === "object" ? (address?.port ?? 0) : 0;
  return {
    endpoint: `${tls ? "https" : "http"}://127.0.0.1:${String(port)}`,
    objects,
    uploads,
    requests,
    get maxConcurrentUploads() {
      return state.max;
    },
  };
}

/** Lists two keys per page, so that tests exercise pagination. */
function listing(objects: ReadonlyMap<string, Buffer>, query: URLSearchParams): string {
  const from = query.get("continuation-token") ?? "";
  const keys = [...objects.keys()].filter((key) => key.startsWith(query.get("prefix") ?? "") && key > from).toSorted();
  const page = keys.slice(0, 2);
  const contents = page.map(
    (key) => `<Contents><Key>${key}</Key><Size>${String(objects.get(key)?.length)}</Size></Contents>`,
  );
  const more = keys.length > 2 ? `<NextContinuationToken>${page[1] ?? ""}</NextContinuationToken>` : "";
  return `<ListBucketResult>${contents.join("")}${more}</ListBucketResult>`;
}

function operationOf(method: string, query: URLSearchParams, key: string): string {
  const isUpload = query.has("uploadId");
  if (method === "PUT") return isUpload ? "UploadPart" : "PutObject";
  if (method === "POST") return isUpload ? "CompleteMultipartUpload" : "CreateMultipartUpload";
  if (method === "DELETE") return isUpload ? "AbortMultipartUpload" : "DeleteObject";
  if (query.has("uploads")) return "ListMultipartUploads";
  if (method === "HEAD") return "HeadObject";
  return key === "" ? "ListObjectsV2" : "GetObject";
}

async function readBody(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks);
}

function sendError(response: ServerResponse, status: number, code: string): void {
  response.writeHead(status, { "content-type": "application/xml" });
  response.end(`<?xml version="1.0"?><Error><Code>${code}</Code><Message>no</Message></Error>`);
}

function xml(body: string) {
  return { status: 200, headers: { "content-type": "application/xml" }, body: `<?xml version="1.0"?>${body}` };
}
