import type { HeaderField } from "./header-field.ts";

/** The pseudo-headers that a request may have, each at most once. */
const PSEUDO_NAMES = [":method", ":path", ":scheme", ":authority", ":protocol"];

/** The headers of a request. Requests with equal headers may share one object, so it must not be modified. */
export class RequestHeaders {
  readonly fields: readonly HeaderField[];
  /** The total size of the fields, as HPACK counts it. */
  readonly size: number;
  /** Whether fields were dropped because the list exceeded its size limit. */
  readonly isTruncated: boolean;
  /** The reason why the request is malformed, or undefined if it is valid. */
  readonly validationError: string | undefined;

  constructor(fields: readonly HeaderField[], isTruncated: boolean) {
    this.fields = fields;
    this.size = fields.reduce((sum, { size }) => sum + size, 0);
    this.isTruncated = isTruncated;
    this.validationError = validateFields(fields);
  }

  /** Returns the first value of a header. `name` must be in lower case. */
  get(name: string): string | undefined {
    for (const field of this.fields) if (field.name === name) return field.value;
    return undefined;
  }
}

/**
 * Validates a header list as Go's servers do (golang.org/x/net/http2, `checkPseudos`). Missing headers are left to the
 * handler.
 */
function validateFields(fields: readonly HeaderField[]): string | undefined {
  let regularCount = 0;
  for (let i = 0; i < fields.length; i++) {
    const { name, validationError } = fields[i] as HeaderField;
    if (validationError !== undefined) return validationError;
    if (!name.startsWith(":")) regularCount++;
    else if (regularCount > 0) return `pseudo header ${name} after a regular one`;
    else if (!PSEUDO_NAMES.includes(name)) return `invalid pseudo header ${name}`;
    else for (let j = 0; j < i; j++) if (fields[j]?.name === name) return `duplicate pseudo header ${name}`;
  }
  return undefined;
}
