/** An encoded message in two parts. The second part is shared with other messages. Neither part may be modified. */
export interface SharedEncoding {
  readonly own: Uint8Array;
  readonly shared: Uint8Array;
  /** The bytes allocated for this message. The shared part counts only for the first message that uses it. */
  readonly allocatedBytes: number;
}
