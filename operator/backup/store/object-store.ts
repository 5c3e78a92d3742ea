/**
 * The reason why a store request failed. `Unavailable` may be transient. All other faults persist until a user changes
 * something. `Invalid` means that the store is misconfigured, for example with a missing bucket, the wrong region or an
 * untrusted certificate.
 */
export type StoreFault =
  "NotFound" | "AlreadyExists" | "Archived" | "AccessDenied" | "Unavailable" | "NoSpace" | "Invalid" | "Unexpected";

/** A failure of a store. The message is written for use in a condition, and includes the remedy. */
export class StoreError extends Error {
  override readonly name = "StoreError";
  readonly fault: StoreFault;

  constructor(fault: StoreFault, message: string, options?: ErrorOptions) {
    super(message, options);
    this.fault = fault;
  }
}

/**
 * A source of bytes that can be reread from any position, so that a part of an upload can be resent if its connection
 * drops.
 */
export interface ObjectSource {
  readonly size: number;
  /** Reads exactly `length` bytes. The result may be a view of `into`, which must be large enough for them. */
  read(position: number, length: number, into: Uint8Array): Promise<Uint8Array>;
}

/** An object that exists in a store. */
export interface StoredObject {
  readonly key: string;
  readonly size: number;
}

/** An object as a listing shows it. */
export interface ListedObject extends StoredObject {
  /** When it was written, by the store's clock. */
  readonly modifiedMs?: number | undefined;
  /**
   * Whether the object is in an archive tier (cold storage). A read may still succeed, because S3 keeps the storage
   * class of an object that has been restored from Glacier.
   */
  readonly isArchived?: boolean;
}

/**
 * A store for large objects, with slash-separated keys. Memory use is bounded for any object size, because objects are
 * sent from a source and read in ranges. Its methods throw StoreErrors.
 */
export interface ObjectStore {
  /** A description for messages, such as "bucket backups at https://s3.example.com". */
  readonly description: string;
  /**
   * Stores an object atomically, and returns the number of parts in which it was sent. It never overwrites an object,
   * and throws `AlreadyExists` instead.
   */
  put(key: string, source: ObjectSource): Promise<{ readonly parts: number }>;
  /** Reads exactly this range of an object. Throws `NotFound` if the object does not exist. */
  read(key: string, position: number, length: number): Promise<Uint8Array>;
  /** Looks up an object. Returns undefined if it does not exist. */
  head(key: string): Promise<StoredObject | undefined>;
  /** Lists all objects whose key begins with `prefix`. */
  list(prefix: string): AsyncIterable<ListedObject>;
  /** Deletes an object. Does nothing if it does not exist. */
  delete(key: string): Promise<void>;
  close(): void;
}

/** Wraps a small in-memory buffer as an ObjectSource. */
export function bytesSource(bytes: Uint8Array): ObjectSource {
  return {
    size: bytes.length,
    read: (position, length) => Promise.resolve(bytes.subarray(position, position + length)),
  };
}
