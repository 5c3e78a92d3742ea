import type { Readable } from "node:stream";
import { DeleteObjectCommand, GetObjectCommand, ListObjectsV2Command, S3Client } from "@aws-sdk/client-s3";
import { StoreError, type ListedObject, type ObjectStore, type StoredObject } from "../object-store.ts";
import { s3StoreError } from "./s3-error.ts";
import type { S3Credentials } from "./s3-credentials.ts";
import { S3Upload } from "./s3-upload.ts";
import type { tokenCredentials } from "./token-credentials.ts";
import { storeAgents, type StoreNetwork } from "../store-agents.ts";
import { alreadyExists, requireExactLength } from "../store-diagnosis.ts";
import { listPages } from "../store-pages.ts";
import { withRetries, type RetryDependencies } from "../store-retries.ts";
import type { PartLimits } from "../upload-parts.ts";

/**
 * The timeouts for establishing a connection and for an idle connection. After either one, the connection is closed and
 * the request is retried.
 */
const CONNECT_TIMEOUT_MS = 5000;
const IDLE_TIMEOUT_MS = 30_000;
/**
 * The region for signing requests if none is configured. Servers other than Amazon's accept this region or ignore it.
 */
const DEFAULT_REGION = "us-east-1";
/**
 * Matches the endpoint of Google Cloud Storage, for which uploads are not conditional. Google defines `If-None-Match`
 * only for reads, and supports no preconditions in multipart uploads.
 */
const GOOGLE_ENDPOINT = /\.googleapis\.com(?::\d+)?\/?$/i;

/** The location of a bucket, and the credentials for it. */
export interface S3Options extends StoreNetwork, PartLimits {
  readonly bucket: string;
  /** Defaults to Amazon's endpoint for the region. */
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** Whether to put the bucket in the path instead of the host name. Most servers other than Amazon's require this. */
  readonly forcePathStyle: boolean;
  /**
   * If undefined, the SDK finds credentials itself, such as the role of the pod's ServiceAccount or those in a user's
   * shell.
   */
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
      // Disable the SDK's retries. `withRetries` decides which requests can be retried, and logs each retry.
      maxAttempts: 1,
      // Amazon's SDK sends trailing checksums by default, and other servers reject them. The whole object is covered by
      // its SHA-256.
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      requestHandler: {
        connectionTimeout: CONNECT_TIMEOUT_MS,
        socketTimeout: IDLE_TIMEOUT_MS,
        ...storeAgents(options),
      },
    });
    // Remove the `x-id` query parameter, which the SDK adds although it is not part of the S3 API. Google rejects
    // unknown parameters.
    this.#client.middlewareStack.add(
      (next) => (args) => {
        delete (args.request as { query: { "x-id"?: string } }).query["x-id"];
        return next(args);
      },
      { step: "build", name: "withoutOperationId" },
    );
  }

  async put(key: string, source: Parameters<ObjectStore["put"]>[1]): Promise<{ readonly parts: number }> {
    // Check first, because some servers reject or ignore the upload's `If-None-Match` condition.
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

  /**
   * Looks up an object with a GET of one byte, because the response to a HEAD request has no body that explains a
   * failure.
   */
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

  list(prefix: string): AsyncIterable<ListedObject> {
    const operation = `listing ${prefix}`;
    return listPages({ description: this.description, operation }, async (token) => {
      const query = { Bucket: this.#options.bucket, Prefix: prefix, ContinuationToken: token };
      const page = await this.#request(operation, () => this.#client.send(new ListObjectsV2Command(query)));
      const objects = (page.Contents ?? []).flatMap(({ Key: key, Size: size = 0, LastModified, StorageClass }) => {
        const isArchived = StorageClass === "GLACIER" || StorageClass === "DEEP_ARCHIVE";
        return key === undefined ? [] : { key, size, modifiedMs: LastModified?.getTime(), isArchived };
      });
      return { objects, token: page.NextContinuationToken, isTruncated: page.IsTruncated };
    });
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

/** Checks whether a request for the first byte failed because the object is empty. */
function isEmptyObject({ cause }: StoreError): boolean {
  return cause instanceof Error && cause.name === "InvalidRange";
}
