import type { HeaderField } from "./header-field.ts";

/** The names that begin with a colon, and that a request may have once. */
const PSEUDO_NAMES = [":method", ":path", ":scheme", ":authority", ":protocol"];

/** The headers of a request. Requests with equal headers may share one object, so nobody changes it. */
export class RequestHeaders {
  readonly fields: readonly HeaderField[];
  /** As HPACK counts them. */
  readonly size: number;
  /** There were more than the list may hold. */
  readonly isTruncated: boolean;
  /** Why the request is malformed; undefined: it is not. */
  readonly validationError: string | undefined;

  constructor(fields: readonly HeaderField[], isTruncated: boolean) {
    this.fields = fields;
    this.size = fields.reduce((sum, { size }) => sum + size, 0);
    this.isTruncated = isTruncated;
    this.validationError = validateFields(fields);
  }

  /** The value of a name in lower case; the first one if there are several. */
  get(name: string): string | undefined {
    for (const field of this.fields) if (field.name === name) return field.value;
    return undefined;
  }
}

/** As Go's servers judge a list of headers (golang.org/x/net/http2, `checkPseudos`); what is missing is the handler's affair. */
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
