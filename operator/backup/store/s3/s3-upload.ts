import { hash } from "node:crypto";
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  PutObjectCommand,
  UploadPartCommand,
  type CompletedPart,
  type S3Client,
} from "@aws-sdk/client-s3";
import { StoreError, type ObjectSource } from "../object-store.ts";
import { s3StoreError } from "./s3-error.ts";
import { withRetries, type RetryDependencies } from "../store-retries.ts";
import { UploadParts, type Part, type PartLimits } from "../upload-parts.ts";

export interface S3UploadOptions extends PartLimits {
  readonly client: S3Client;
  readonly description: string;
  readonly bucket: string;
  readonly key: string;
  readonly source: ObjectSource;
  readonly dependencies: RetryDependencies;
  /** Whether to send `If-None-Match` with the request that creates the object. */
  readonly isConditional: boolean;
}

/**
 * Uploads one object. A small object is sent in one request. A larger object is sent in parts, several at a time. If a
 * connection drops, the part is resent from the source. If a part cannot be sent, the upload is aborted and no object
 * is created.
 */
export class S3Upload {
  readonly #options: S3UploadOptions;
  readonly #parts: UploadParts;

  constructor(options: S3UploadOptions) {
    this.#options = options;
    this.#parts = new UploadParts(options.source, options);
  }

  async run(): Promise<{ readonly parts: number }> {
    await (this.#parts.count === 1 ? this.#putSinglePart() : this.#putMultipart());
    return { parts: this.#parts.count };
  }

  async #putSinglePart(): Promise<void> {
    const { client, source, key } = this.#options;
    const body = await source.read(0, source.size, new Uint8Array(source.size));
    const command = { ...this.#location, ...payload(body) };
    await this.#createIfAbsent(`writing ${key}`, (condition) =>
      client.send(new PutObjectCommand({ ...command, ...condition })),
    );
  }

  async #putMultipart(): Promise<void> {
    const { client, key, dependencies } = this.#options;
    await this.#abortIncompleteUploads();
    const created = await this.#request(`starting the upload of ${key}`, () =>
      client.send(new CreateMultipartUploadCommand(this.#location)),
    );
    const UploadId = created.UploadId;
    try {
      const Parts = [...(await this.#parts.send((part) => this.#sendPart(UploadId, part), dependencies.log))];
      await this.#createIfAbsent(`completing ${key}`, (condition) =>
        client.send(
          new CompleteMultipartUploadCommand({ ...this.#location, UploadId, MultipartUpload: { Parts }, ...condition }),
        ),
      );
    } catch (error) {
      await client.send(new AbortMultipartUploadCommand({ ...this.#location, UploadId })).catch((reason: unknown) => {
        dependencies.log(
          `the uploaded parts of ${key} remain in the store until the next backup with this name: ${String(reason)}`,
        );
      });
      throw error;
    }
  }

  async #sendPart(UploadId: string | undefined, { number, body, operation }: Part): Promise<CompletedPart> {
    const command = { ...this.#location, UploadId, PartNumber: number, ...payload(body) };
    const { ETag } = await this.#request(operation, () => this.#options.client.send(new UploadPartCommand(command)));
    return { ETag, PartNumber: number };
  }

  /**
   * Sends the request that creates the object, on the condition that it does not exist yet. If the server does not
   * support the condition, the request is sent without it, because `S3Store.put` has already checked for the object. A
   * retry may find the object that an earlier attempt created, which counts as success.
   */
  async #createIfAbsent(operation: string, send: (condition: { readonly IfNoneMatch?: "*" }) => Promise<unknown>) {
    let hasCondition = this.#options.isConditional;
    await this.#request(operation, async (attempt) => {
      try {
        await send(hasCondition ? { IfNoneMatch: "*" } : {});
      } catch (error) {
        const name = error instanceof Error ? error.name : "";
        if (hasCondition && name === "NotImplemented") {
          hasCondition = false;
          await send({});
        } else if (attempt === 1 || !(await this.#isStored())) throw error;
      }
    });
  }

  async #isStored(): Promise<boolean> {
    const { client, source } = this.#options;
    const head = await client.send(new HeadObjectCommand(this.#location)).catch(() => undefined);
    return head?.ContentLength === source.size;
  }

  /**
   * Aborts incomplete uploads of this key that a killed Job left behind. Nothing else would ever remove their parts.
   */
  async #abortIncompleteUploads(): Promise<void> {
    const { client, bucket, key, dependencies } = this.#options;
    try {
      const { Uploads = [] } = await client.send(new ListMultipartUploadsCommand({ Bucket: bucket, Prefix: key }));
      for (const { Key, UploadId } of Uploads) {
        if (Key === key) await client.send(new AbortMultipartUploadCommand({ ...this.#location, UploadId }));
      }
    } catch (error) {
      dependencies.log(`could not check for incomplete uploads of ${key}: ${String(error)}`);
    }
  }

  get #location(): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#options.bucket, Key: this.#options.key };
  }

  #request<T>(operation: string, request: (attempt: number) => Promise<T>): Promise<T> {
    const { dependencies, description } = this.#options;
    return withRetries(dependencies, operation, async (attempt) => {
      try {
        return await request(attempt);
      } catch (error) {
        throw error instanceof StoreError ? error : s3StoreError(error, { description, operation });
      }
    });
  }
}

/**
 * Adds the length and checksum to a request body. A bucket with Object Lock rejects an upload without a checksum, and
 * Content-MD5 is the one that every server supports.
 */
function payload(Body: Uint8Array): { Body: Uint8Array; ContentLength: number; ContentMD5: string } {
  return { Body, ContentLength: Body.length, ContentMD5: hash("md5", Body, "base64") };
}
