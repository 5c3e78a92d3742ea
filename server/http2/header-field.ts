/** What a field costs in a table or a list beside its text (RFC 7541, section 4.1). */
const OVERHEAD_BYTES = 32;

/** A header field. Strings hold one character (0–255) a byte, as they came. */
export interface HeaderField {
  readonly name: string;
  readonly value: string;
  /** As HPACK counts it. */
  readonly size: number;
  /** Why a request with this field is malformed. */
  readonly validationError: string | undefined;
}

/** Makes a field and judges it. */
export function headerField(name: string, value: string): HeaderField {
  return {
    name,
    value,
    size: name.length + value.length + OVERHEAD_BYTES,
    validationError: validateField(name, value),
  };
}

/**
 * What Go's servers refuse, and nothing else: etcd's clients have sent values that stricter rules do not know, like
 * `:authority: #initially=[127.0.0.1:2379]` (golang.org/x/net/http/httpguts).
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
  for (let i = 0; i < name.length; i++) if (TOKEN[name.charCodeAt(i)] !== 1) return false;
  return name.length > 0;
}

const TOKEN = tokenCharacters("!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz");

function tokenCharacters(characters: string): Uint8Array {
  const table = new Uint8Array(256);
  for (let i = 0; i < characters.length; i++) table[characters.charCodeAt(i)] = 1;
  return table;
}
