import type { Readable } from "node:stream";
import { DeleteObjectCommand, GetObjectCommand, ListObjectsV2Command, S3Client } from "@aws-sdk/client-s3";
import { StoreError, type ListedObject, type ObjectStore, type StoredObject } from "../object-store.ts";
import { s3StoreError } from "./s3-error.ts";
import type { S3Credentials } from "./s3-credentials.ts";
import { S3Upload } from "./s3-upload.ts";
import type { tokenCredentials } from "./token-credentials.ts";
import { storeAgents, type StoreNetwork } from "../store-agents.ts";
import { alreadyExists, requireExactLength } from "../store-diagnosis.ts";
import { withRetries, type RetryDependencies } from "../store-retries.ts";
import type { PartLimits } from "../upload-parts.ts";

/** A connection that does not come, or on which nothing moves, is given up and made anew. */
const CONNECT_TIMEOUT_MS = 5000;
const IDLE_TIMEOUT_MS = 30_000;
/** The signature needs one; servers other than Amazon's take this one or look away. */
const DEFAULT_REGION = "us-east-1";
/** Google Cloud Storage defines `If-None-Match` only for reads, and supports no preconditions in multipart uploads. */
const GOOGLE_ENDPOINT = /\.googleapis\.com(?::\d+)?\/?$/i;

/** Where a bucket is and who may use it. */
export interface S3Options extends StoreNetwork, PartLimits {
  readonly bucket: string;
  /** Amazon's own for the region if undefined. */
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** The bucket in the path instead of in the host's name: what most servers other than Amazon's want. */
  readonly forcePathStyle: boolean;
  /** If undefined, what the SDK finds by itself: the role of the pod's ServiceAccount, or what a person's shell has. */
  readonly credentials: S3Credentials | ReturnType<typeof tokenCredentials> | undefined;
}

/** A bucket of an S3-compatible server. */
export class S3Store implements ObjectStore {
  readonly description: string;
  readonly #client: S3Client;
  readonly #options: S3Options;
  readonly #dependencies: RetryDependencies;

  constructor(options: S3Options, dependencies: RetryDependencies) {
    const { bucket, endpoint, region, forcePathStyle, credentials } = options;
    this.description = `bucket ${bucket}${endpoint === undefined ? "" : ` at ${endpoint}`}`;
    if (endpoint !== undefined && !/^https?:\/\/[^/]+\/?$/.test(endpoint)) {
      throw new StoreError(
        "Invalid",
        `${this.description}: the endpoint must have the form https://host or http://host:port`,
      );
    }
    this.#options = options;
    this.#dependencies = dependencies;
    this.#client = new S3Client({
      ...(endpoint !== undefined && { endpoint }),
      region: region ?? DEFAULT_REGION,
      forcePathStyle,
      ...(credentials && { credentials }),
      // Ours: it knows which request may be made again and tells of it.
      maxAttempts: 1,
      // Checksums in trailers are Amazon's newest habit, which other servers refuse; the whole object has its SHA-256.
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      requestHandler: {
        connectionTimeout: CONNECT_TIMEOUT_MS,
        socketTimeout: IDLE_TIMEOUT_MS,
        ...storeAgents(options),
      },
    });
    // The SDK adds this query parameter, which is not part of the S3 API. Google rejects parameters that it does not know.
    this.#client.middlewareStack.add(
      (next) => (args) => {
        delete (args.request as { query: { "x-id"?: string } }).query["x-id"];
        return next(args);
      },
      { step: "build", name: "withoutOperationId" },
    );
  }

  async put(key: string, source: Parameters<ObjectStore["put"]>[1]): Promise<{ readonly parts: number }> {
    // Not every server knows the condition that comes with the upload, and some look away.
    if (await this.head(key)) throw alreadyExists(this.description, key);
    const { bucket, endpoint = "", partBytes, partsInFlight } = this.#options;
    const upload = new S3Upload({
      client: this.#client,
      description: this.description,
      bucket,
      key,
      source,
      dependencies: this.#dependencies,
      isConditional: !GOOGLE_ENDPOINT.test(endpoint),
      partBytes,
      partsInFlight,
    });
    return upload.run();
  }

  read(key: string, position: number, length: number): Promise<Uint8Array> {
    if (length === 0) return Promise.resolve(new Uint8Array());
    return this.#request(`reading ${key}`, async () => {
      const Range = `bytes=${String(position)}-${String(position + length - 1)}`;
      const { Body } = await this.#client.send(new GetObjectCommand({ Bucket: this.#options.bucket, Key: key, Range }));
      const bytes = (await Body?.transformToByteArray()) ?? new Uint8Array();
      return requireExactLength({ description: this.description, operation: `reading ${key}` }, bytes, length);
    });
  }

  /** By a GET of one byte: the answer to a HEAD has no words for why it is refused. */
  async head(key: string): Promise<StoredObject | undefined> {
    try {
      return await this.#request(`looking up ${key}`, async () => {
        const location = { Bucket: this.#options.bucket, Key: key };
        const { Body, ContentRange, ContentLength } = await this.#client.send(
          new GetObjectCommand({ ...location, Range: "bytes=0-0" }),
        );
        (Body as Readable | undefined)?.destroy();
        const totalSize = /\/(\d+)$/.exec(ContentRange ?? "")?.[1];
        return { key, size: totalSize === undefined ? (ContentLength ?? 0) : Number(totalSize) };
      });
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      if (error.fault === "NotFound") return undefined;
      if (isEmptyObject(error)) return { key, size: 0 };
      throw error;
    }
  }

  async *list(prefix: string): AsyncGenerator<ListedObject> {
    for (let token: string | undefined, isFirst = true; isFirst || token !== undefined; isFirst = false) {
      const page = await this.#request(`listing ${prefix}`, () =>
        this.#client.send(
          new ListObjectsV2Command({
            Bucket: this.#options.bucket,
            Prefix: prefix,
            ...(token !== undefined && { ContinuationToken: token }),
          }),
        ),
      );
      for (const { Key: key, Size: size = 0, LastModified, StorageClass } of page.Contents ?? []) {
        const isArchived = StorageClass === "GLACIER" || StorageClass === "DEEP_ARCHIVE";
        if (key !== undefined) yield { key, size, modifiedMs: LastModified?.getTime(), isArchived };
      }
      token = page.NextContinuationToken;
    }
  }

  async delete(key: string): Promise<void> {
    try {
      await this.#request(`deleting ${key}`, () =>
        this.#client.send(new DeleteObjectCommand({ Bucket: this.#options.bucket, Key: key })),
      );
    } catch (error) {
      if (!(error instanceof StoreError && error.fault === "NotFound")) throw error;
    }
  }

  close(): void {
    this.#client.destroy();
  }

  #request<T>(operation: string, request: () => Promise<T>): Promise<T> {
    return withRetries(this.#dependencies, operation, async () => {
      try {
        return await request();
      } catch (error) {
        throw s3StoreError(error, { description: this.description, operation });
      }
    });
  }
}

/** There is no first byte. */
function isEmptyObject({ cause }: StoreError): boolean {
  return cause instanceof Error && cause.name === "InvalidRange";
}
