/** A message on the wire in two parts, of which the second one is that of other messages, too. Neither may be changed. */
export interface SharedEncoding {
  readonly own: Uint8Array;
  readonly shared: Uint8Array;
  /** How many bytes were made for this message: the first one makes the shared part, too. */
  readonly allocatedBytes: number;
}
