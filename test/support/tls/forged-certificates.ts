import { checkPrimeSync, createECDH, generateKeyPairSync, sign, type KeyObject } from "node:crypto";

/** Encodes a DER element. String parts are hexadecimal. */
export function der(tag: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => (typeof part === "string" ? Buffer.from(part, "hex") : part)));
  const { length } = content;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag), Buffer.from(size), content]);
}

const EC_PUBLIC_KEY_OID = der(6, "2a8648ce3d0201");
const SIGNATURE_ALGORITHM = der(0x30, der(6, "2a8648ce3d040302"));
export const CA_EXTENSION = der(0x30, der(6, "551d13"), der(4, der(0x30, "0101ff")));
export const LOOPBACK_SAN_EXTENSION = der(0x30, der(6, "551d11"), der(4, der(0x30, der(0x87, "7f000001"))));
/** A CRL distribution point extension with a name that is relative to the CRL's issuer. */
export const RELATIVE_CRL = der(0x30, der(6, "551d1f"), der(4, der(0x30, der(0x30, der(0xa0, der(0xa1))))));
/** A malformed extended key usage extension. */
export const BROKEN_PURPOSES = der(0x30, der(6, "551d25"), der(4, der(0x30, "0500")));

/** The subject or the issuer of a certificate, with its keys. */
export interface Party {
  /** Common names, separated by commas. */
  readonly name: string;
  readonly privateKey: KeyObject;
  readonly spki: Buffer;
}

export function party(name: string): Party {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return { name, privateKey, spki: publicKey.export({ type: "spki", format: "der" }) };
}

/** Builds a PEM certificate by hand, because no library produces the certificates that a hostile client may present. */
export function forge(subject: Party, issuer: Party, extensions: readonly Buffer[], serial = 5): string {
  const dates = der(0x30, der(23, Buffer.from("200101000000Z")), der(23, Buffer.from("490101000000Z")));
  const extensionsField = der(0xa3, der(0x30, Buffer.concat(extensions)));
  const signed = der(
    0x30,
    "a003020102",
    der(2, Buffer.of(serial)),
    SIGNATURE_ALGORITHM,
    distinguishedName(issuer),
    dates,
    distinguishedName(subject),
    subject.spki,
    extensionsField,
  );
  const certificate = der(0x30, signed, SIGNATURE_ALGORITHM, der(3, "00", sign("sha256", signed, issuer.privateKey)));
  return `-----BEGIN CERTIFICATE-----\n${certificate.toString("base64").replaceAll(/.{1,64}/g, "$&\n")}-----END CERTIFICATE-----\n`;
}

function distinguishedName({ name }: Party): Buffer {
  return der(
    0x30,
    Buffer.concat(
      name.split(",").map((commonName) => der(0x31, der(0x30, der(6, "550403"), der(12, Buffer.from(commonName))))),
    ),
  );
}

/** Builds an unknown extension that contains the text. */
export function extensionWithText(text: string): Buffer {
  return der(0x30, der(6, "2a0304"), der(4, Buffer.from(`${"\n".repeat(300)}${text}`)));
}

/**
 * Builds a public key on a custom curve. Its points are compressed, and its prime makes square roots slow to compute.
 */
export function customCurveKey(): Buffer {
  let prime = (257n << 644n) + 1n;
  while (!checkPrimeSync(prime)) prime += 2n << 644n;
  const point = `02${"00".repeat(82)}`;
  const field = der(0x30, der(6, "2a8648ce3d0101"), der(2, prime.toString(16)));
  const curve = der(0x30, "020101", field, der(0x30, "040101040179"), der(4, point), "020107020101");
  return der(0x30, der(0x30, EC_PUBLIC_KEY_OID, curve), der(3, "00", point));
}

export function compressedKey(): Buffer {
  const point = createECDH("secp224r1").generateKeys("hex", "compressed");
  return der(0x30, der(0x30, EC_PUBLIC_KEY_OID, der(6, "2b81040021")), der(3, "00", point));
}

export function rsaKey(modulusBytes: number, exponentBytes: number): Buffer {
  const numbers = der(0x30, der(2, "7f".repeat(modulusBytes)), der(2, "71".repeat(exponentBytes)));
  return der(0x30, der(0x30, der(6, "2a864886f70d010101"), "0500"), der(3, "00", numbers));
}
