import { derElements, type DerElement } from "./der.ts";

/**
 * Parses a DER certificate revocation list (RFC 5280 §5.1) and returns its serial numbers in hexadecimal. Throws if the
 * input is not a CRL.
 */
export function revokedSerials(der: Uint8Array): readonly string[] {
  const [list] = derElements(der);
  const [toBeSigned] = list?.tag === SEQUENCE ? derElements(list.content) : [];
  if (toBeSigned?.tag !== SEQUENCE) throw new Error("not a DER-encoded certificate revocation list");
  const fields = derElements(toBeSigned.content);
  // The algorithm and the issuer are sequences too, but they come before the times. The first sequence after the times
  // is the list of revoked certificates.
  const firstTime = fields.findIndex(({ tag }) => TIME_TAGS.has(tag));
  if (firstTime < 0) throw new Error("not a certificate revocation list: it has no update time");
  const revoked = fields.slice(firstTime).find(({ tag }) => tag === SEQUENCE);
  return revoked ? derElements(revoked.content).map(readSerial) : [];
}

const INTEGER = 0x02;
const SEQUENCE = 0x30;
/** UTCTime and GeneralizedTime. */
const TIME_TAGS: ReadonlySet<number> = new Set([0x17, 0x18]);

function readSerial(entry: DerElement): string {
  const [serial] = entry.tag === SEQUENCE ? derElements(entry.content) : [];
  if (serial?.tag !== INTEGER) throw new Error("a revocation list entry has no serial number");
  return Buffer.from(serial.content).toString("hex");
}
