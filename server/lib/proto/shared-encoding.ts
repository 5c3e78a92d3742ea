/**
 * An encoded message in parts: `own`, which is specific to this message, followed by the `shared` parts, whose buffers
 * other messages also use. No part may be modified.
 */
export interface SharedEncoding {
  readonly own: Uint8Array;
  readonly shared: readonly Uint8Array[];
  /** The total length of all parts. */
  readonly length: number;
  /**
   * The number of bytes that were newly allocated for this message. This includes a shared part only for the first
   * message that uses it.
   */
  readonly allocatedBytes: number;
}
