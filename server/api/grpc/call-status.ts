import { byteString } from "../../lib/base/byte-string.ts";
import { frequentField, frequentFields } from "../http2/header-encoder.ts";
import { headerField, type HeaderField } from "../http2/header-field.ts";
import { Code, type Status } from "../../lib/rpc/status.ts";

const CONTENT_TYPE = frequentField("content-type", "application/grpc");
const OK = frequentField("grpc-status", "0");

/** The headers that start every response. */
export const RESPONSE_HEADERS: readonly HeaderField[] = frequentFields(headerField(":status", "200"), CONTENT_TYPE);
/** The trailers of a successful call. */
const OK_TRAILERS: readonly HeaderField[] = frequentFields(OK);

/**
 * The maximum number of characters of a status message that are sent. A message may quote the request, and clients
 * accept only a few kilobytes of trailers.
 */
const MAX_MESSAGE_LENGTH = 4096;

const utf8 = new TextEncoder();

/** Returns the HTTP/2 trailers that carry a call's final status. */
export function trailersOf({ code, message }: Status): readonly HeaderField[] {
  if (code === Code.OK) return OK_TRAILERS;
  return [
    headerField("grpc-status", String(code)),
    headerField("grpc-message", percentEncode(message.slice(0, MAX_MESSAGE_LENGTH))),
  ];
}

/** Builds a Trailers-Only response, which carries a call's status and no messages. */
export function trailersOnlyResponse(status: Status, httpStatus = 200): readonly HeaderField[] {
  return [headerField(":status", String(httpStatus)), CONTENT_TYPE, ...trailersOf(status)];
}

/** Applies gRPC's percent-encoding. Printable ASCII other than the percent sign is left unchanged. */
function percentEncode(message: string): string {
  if (/^[ -$&-~]*$/.test(message)) return message;
  return Array.from(byteString(utf8.encode(message)), (character) =>
    /[ -$&-~]/.test(character) ? character : `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  ).join("");
}
