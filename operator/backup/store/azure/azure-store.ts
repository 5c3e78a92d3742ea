import { hash, randomBytes } from "node:crypto";
import type { Agent } from "node:http";
import { buffer } from "node:stream/consumers";
import type { TokenCredential } from "@azure/identity";
import { ContainerClient, StorageSharedKeyCredential, type BlockBlobClient } from "@azure/storage-blob";
import { azureAgent, type AzureNetwork } from "./azure-agent.ts";
import { azureStoreError } from "./azure-error.ts";
import {
  StoreError,
  type ObjectSource,
  type ListedObject,
  type ObjectStore,
  type StoredObject,
} from "../object-store.ts";
import { alreadyExists, requireExactLength } from "../store-diagnosis.ts";
import { listPages } from "../store-pages.ts";
import { withRetries, type RetryDependencies } from "../store-retries.ts";
import { UploadParts, type Part, type PartLimits } from "../upload-parts.ts";

/**
 * The key of the blob metadata that holds the upload's ID. A retry uses the ID to detect that an earlier attempt has
 * already committed the blob.
 */
const UPLOAD_ID_KEY = "kvorumupload";

/** The location of a container, and the credential for it. */
export interface AzureOptions extends AzureNetwork, PartLimits {
  readonly account: string;
  readonly container: string;
  /** The URL of the account's Blob service. Defaults to the URL in Azure's public cloud. */
  readonly endpoint: string | undefined;
  readonly credential: { readonly accountKey: string } | TokenCredential;
}

/** A container of Azure Blob Storage. */
export class AzureStore implements ObjectStore {
  readonly description: string;
  readonly #container: ContainerClient;
  readonly #agent: Agent;
  readonly #limits: PartLimits;
  readonly #dependencies: RetryDependencies;

  constructor(options: AzureOptions, dependencies: RetryDependencies) {
    const { account, container, credential, endpoint = `https://${account}.blob.core.windows.net` } = options;
    // The URL's query may be a SAS token, so the error message omits the URL.
    if (!/^https?:\/\/[^/?#@]+(?:\/[^?#]*)?$/.test(endpoint))
      throw new StoreError("Invalid", "the store's endpoint must have the form https://host, without a query");
    const service = endpoint.replace(/\/$/, "");
    this.description = `container ${container} at ${service}`;
    this.#agent = azureAgent(service, options);
    this.#limits = options;
    this.#dependencies = dependencies;
    // The SDK passes `agent` to its HTTP pipeline, although the options' type omits it.
    const pipeline = { agent: this.#agent, retryOptions: { maxTries: 1 } };
    const signer =
      "accountKey" in credential ? new StorageSharedKeyCredential(account, credential.accountKey) : credential;
    this.#container = new ContainerClient(`${service}/${container}`, signer, pipeline);
  }

  /** Stages the blocks and commits them. Staged blocks are invisible, and Azure discards uncommitted ones after a week. */
  async put(key: string, source: ObjectSource): Promise<{ readonly parts: number }> {
    if (await this.head(key)) throw alreadyExists(this.description, key);
    const blob = this.#container.getBlockBlobClient(key);
    const uploadId = randomBytes(12).toString("hex");
    const parts = new UploadParts(source, this.#limits);
    const blocks =
      source.size === 0 ? [] : await parts.send((part) => this.#stage(blob, uploadId, part), this.#dependencies.log);
    await this.#request(`completing ${key}`, async (attempt) => {
      const options = { conditions: { ifNoneMatch: "*" }, metadata: { [UPLOAD_ID_KEY]: uploadId } };
      try {
        await blob.commitBlockList([...blocks], options);
      } catch (error) {
        const properties = attempt === 1 ? undefined : await blob.getProperties().catch(() => undefined);
        if (properties?.metadata?.[UPLOAD_ID_KEY] !== uploadId) throw error;
      }
    });
    return { parts: parts.count };
  }

  read(key: string, position: number, length: number): Promise<Uint8Array> {
    if (length === 0) return Promise.resolve(new Uint8Array());
    const operation = `reading ${key}`;
    return this.#request(operation, async () => {
      const blob = this.#container.getBlobClient(key);
      const { readableStreamBody: body } = await blob.download(position, length, { maxRetryRequests: 0 });
      // The SDK reports a truncated response with an error that has no code.
      const bytes = body === undefined ? undefined : await buffer(body).catch(() => undefined);
      return requireExactLength({ description: this.description, operation }, bytes ?? new Uint8Array(), length);
    });
  }

  async head(key: string): Promise<StoredObject | undefined> {
    try {
      const blob = this.#container.getBlobClient(key);
      const { contentLength = 0 } = await this.#request(`looking up ${key}`, () => blob.getProperties());
      return { key, size: contentLength };
    } catch (error) {
      if (error instanceof StoreError && error.fault === "NotFound") return undefined;
      throw error;
    }
  }

  list(prefix: string): AsyncIterable<ListedObject> {
    const operation = `listing ${prefix}`;
    return listPages({ description: this.description, operation }, async (token) => {
      const settings = token === undefined ? {} : { continuationToken: token };
      const page = await this.#request(operation, () =>
        this.#container.listBlobsFlat({ prefix }).byPage(settings).next(),
      );
      if (page.done === true) return { objects: [], token: undefined };
      const objects = page.value.segment.blobItems.map(({ name, properties }) => ({
        key: name,
        size: properties.contentLength ?? 0,
        modifiedMs: (properties.lastModified as Date | undefined)?.getTime(),
        isArchived: properties.accessTier === "Archive",
      }));
      return { objects, token: page.value.continuationToken };
    });
  }

  async delete(key: string): Promise<void> {
    // Azure refuses to delete a blob unless its snapshots are deleted too.
    await this.#request(`deleting ${key}`, () =>
      this.#container.getBlobClient(key).deleteIfExists({ deleteSnapshots: "include" }),
    );
  }

  close(): void {
    this.#agent.destroy();
  }

  /**
   * Stages one block and returns its ID. All block IDs of a blob must have the same length, and must differ from those
   * of a concurrent upload.
   */
  async #stage(blob: BlockBlobClient, uploadId: string, { number, body, operation }: Part): Promise<string> {
    const id = btoa(`${uploadId}${String(number).padStart(6, "0")}`);
    const options = { transactionalContentMD5: hash("md5", body, "buffer") };
    await this.#request(operation, () => blob.stageBlock(id, body, body.length, options));
    return id;
  }

  #request<T>(operation: string, request: (attempt: number) => Promise<T>): Promise<T> {
    return withRetries(this.#dependencies, operation, (attempt) =>
      request(attempt).catch((error: unknown) => {
        throw azureStoreError(error, { description: this.description, operation });
      }),
    );
  }
}
