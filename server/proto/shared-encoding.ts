/**
 * An encoded message in two parts: `own`, which is specific to this message, followed by `shared`, whose buffer other
 * messages also use. Neither part may be modified.
 */
export interface SharedEncoding {
  readonly own: Uint8Array;
  readonly shared: Uint8Array;
  /**
   * The number of bytes that were newly allocated for this message. This includes `shared` only for the first message
   * that uses it.
   */
  readonly allocatedBytes: number;
}
