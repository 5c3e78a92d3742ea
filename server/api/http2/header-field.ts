/** The size that a field adds to a table or list beyond its name and value (RFC 7541, section 4.1). */
const OVERHEAD_BYTES = 32;

/** A header field. Each character (0–255) of its strings is one byte from the wire. */
export interface HeaderField {
  readonly name: string;
  readonly value: string;
  /** The field's size as HPACK counts it. */
  readonly size: number;
  /** The reason why this field makes a request malformed, or undefined if it is valid. */
  readonly validationError: string | undefined;
}

/** Creates and validates a field. */
export function headerField(name: string, value: string): HeaderField {
  return {
    name,
    value,
    size: name.length + value.length + OVERHEAD_BYTES,
    validationError: validateField(name, value),
  };
}

/**
 * Returns the reason why a field is invalid, or undefined if it is valid. It rejects only what Go's servers reject
 * (golang.org/x/net/http/httpguts), because etcd clients have sent values that stricter rules forbid, such as
 * `:authority: #initially=[127.0.0.1:2379]`.
 */
function validateField(name: string, value: string): string | undefined {
  for (let i = 0; i < value.length; i++) {
    const code = value.charCodeAt(i);
    if ((code < 0x20 && code !== 0x09) || code === 0x7f) return `invalid value of header ${JSON.stringify(name)}`;
  }
  return name.startsWith(":") || isToken(name) ? undefined : `invalid header name ${JSON.stringify(name)}`;
}

/** Whether a name is a token (RFC 9110, section 5.6.2) without capital letters. */
function isToken(name: string): boolean {
  for (let i = 0; i < name.length; i++) if (TOKEN_CHARACTERS[name.charCodeAt(i)] !== 1) return false;
  return name.length > 0;
}

const TOKEN_CHARACTERS = tokenCharacters("!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz");

function tokenCharacters(characters: string): Uint8Array {
  const table = new Uint8Array(256);
  for (let i = 0; i < characters.length; i++) table[characters.charCodeAt(i)] = 1;
  return table;
}
