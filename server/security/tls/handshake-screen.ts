import { RECORD_HEADER_BYTES, type RecordDecrypter } from "./record-decrypter.ts";

/** TLS record types and handshake message types (RFC 8446 §5.1, §4; RFC 8879 §4). */
const CHANGE_CIPHER_SPEC = 20;
const HANDSHAKE = 22;
const APPLICATION_DATA = 23;
const CLIENT_HELLO = 1;
const CERTIFICATE = 11;
const CLIENT_KEY_EXCHANGE = 16;
const FINISHED = 20;
const COMPRESSED_CERTIFICATE = 25;
const MESSAGE_HEADER_BYTES = 4;

/**
 * The size limits of a handshake. OpenSSL accepts 100 KiB of certificates, and the smallest common record size is 512
 * bytes.
 */
const MAX_HANDSHAKE_BYTES = 192 * 1024;
const MAX_RECORDS = 256;

/**
 * The ClientHello extensions that contain lists of names (status_request, certificate_authorities). OpenSSL uses fifty
 * times their size in memory.
 */
const NAME_LIST_EXTENSIONS: ReadonlySet<number> = new Set([5, 47]);
const MAX_NAME_LIST_BYTES = 4096;
/** The extensions with which a client asks for tickets: session_ticket in TLS 1.2, and psk_key_exchange_modes in 1.3. */
const TICKET_EXTENSIONS: ReadonlySet<number> = new Set([35, 45]);
/** A ClientHello with post-quantum keys is 2 to 4 KiB. OpenSSL accepts 128 KiB, which takes it 40 ms to process. */
const MAX_HELLO_BYTES = 16 * 1024;

const TOO_LONG_ERROR = "tls: handshake is too long";
const UNEXPECTED_MESSAGE_ERROR = "local error: tls: unexpected message";

export interface ScreenHooks {
  /**
   * Creates the decrypter for the remote side's handshake records. Returns undefined unless TLS 1.3 has been
   * negotiated.
   */
  readonly createDecrypter: () => RecordDecrypter | undefined;
  /** Whether OpenSSL has resumed a TLS 1.2 session. It then accepts no certificates, and all further input is encrypted. */
  readonly isResumedTls12: () => boolean;
  /** Receives the remote side's certificates in DER, leaf first. Throws to reject them. */
  readonly onCertificates: (chain: readonly Buffer[]) => void;
}

/**
 * Parses a TLS handshake to extract the remote side's certificates before OpenSSL sees them. In a single blocking call,
 * OpenSSL decodes every key and checks every signature that an unauthenticated peer presents. A few KB of crafted
 * certificates can take many seconds.
 */
export class HandshakeScreen {
  readonly #hooks: ScreenHooks;
  /** The incomplete record and the incomplete handshake message received so far. */
  #partialRecord: Buffer = Buffer.alloc(0);
  #partialMessage: Buffer = Buffer.alloc(0);
  #decrypt: RecordDecrypter | undefined;
  #byteCount = 0;
  #recordCount = 0;
  #isScreeningDone = false;

  constructor(hooks: ScreenHooks) {
    this.#hooks = hooks;
  }

  /**
   * Screens the input and forwards it one record at a time, because one record can establish the keys for the next.
   * Throws if the handshake is rejected or the input is not a TLS handshake.
   */
  feed(input: Buffer, forward: (bytes: Buffer) => void): void {
    this.#byteCount += input.length;
    if (this.#byteCount > MAX_HANDSHAKE_BYTES) throw new Error(TOO_LONG_ERROR);
    let rest: Buffer = Buffer.concat([this.#partialRecord, input]);
    while (rest.length > 0) {
      const length = this.#isScreeningDone ? rest.length : this.#screenRecord(rest);
      if (length === 0) break;
      forward(rest.subarray(0, length));
      rest = rest.subarray(length);
    }
    this.#partialRecord = Buffer.from(rest);
  }

  /**
   * Screens the first record and returns how many bytes may be forwarded. Returns 0 if the record is still incomplete.
   */
  #screenRecord(input: Buffer): number {
    const type = input.readUInt8(0);
    if (type < CHANGE_CIPHER_SPEC || type > APPLICATION_DATA)
      throw new Error(
        this.#recordCount === 0 ? "tls: first record does not look like a TLS handshake" : UNEXPECTED_MESSAGE_ERROR,
      );
    const length = input.length < RECORD_HEADER_BYTES ? Infinity : RECORD_HEADER_BYTES + input.readUInt16BE(3);
    if (input.length < length) return 0;
    if (++this.#recordCount > MAX_RECORDS) throw new Error(TOO_LONG_ERROR);
    if (type === CHANGE_CIPHER_SPEC && this.#hooks.isResumedTls12()) this.#isScreeningDone = true;
    if (type === HANDSHAKE || type === APPLICATION_DATA) this.#readRecord(type, input.subarray(0, length));
    return this.#isScreeningDone ? input.length : length;
  }

  #readRecord(outerType: number, record: Buffer): void {
    const decrypt = this.#decrypt ?? this.#hooks.createDecrypter();
    // A message must not span a key change, and all records after a key change must be encrypted.
    if (
      (decrypt !== this.#decrypt && this.#partialMessage.length > 0) ||
      outerType !== (decrypt ? APPLICATION_DATA : HANDSHAKE)
    )
      throw new Error(UNEXPECTED_MESSAGE_ERROR);
    this.#decrypt = decrypt;
    const { type, content } = decrypt?.(record) ?? { type: HANDSHAKE, content: record.subarray(RECORD_HEADER_BYTES) };
    if (type === HANDSHAKE) this.#readMessages(content);
  }

  #readMessages(content: Buffer): void {
    let rest: Buffer = Buffer.concat([this.#partialMessage, content]);
    while (rest.length >= MESSAGE_HEADER_BYTES && rest.length >= MESSAGE_HEADER_BYTES + rest.readUIntBE(1, 3)) {
      const [body, next] = readVector(rest.subarray(1), 3);
      if (rest[0] === COMPRESSED_CERTIFICATE) throw new Error(UNEXPECTED_MESSAGE_ERROR);
      if (rest[0] === CLIENT_HELLO) checkClientHello(body);
      if (rest[0] === CERTIFICATE) this.#hooks.onCertificates(parseCertificateList(body, this.#decrypt !== undefined));
      // OpenSSL accepts no certificates after any of these messages.
      if (rest[0] === CERTIFICATE || rest[0] === CLIENT_KEY_EXCHANGE || rest[0] === FINISHED) {
        this.#isScreeningDone = true;
        this.#partialMessage = Buffer.alloc(0);
        return;
      }
      rest = next;
    }
    this.#partialMessage = rest;
  }
}

/** Checks whether a client can use session tickets. Returns true too unless its first record has its whole hello. */
export function mayWantTickets(firstInput: Buffer): boolean {
  try {
    const [record] = readVector(firstInput.subarray(RECORD_HEADER_BYTES - 2), 2);
    const [hello] = readVector(record.subarray(1), 3);
    return helloExtensions(hello).some(({ type }) => TICKET_EXTENSIONS.has(type));
  } catch {
    // The screen reports a malformed hello.
    return true;
  }
}

/** Checks the size of a ClientHello's name lists. */
function checkClientHello(body: Buffer): void {
  if (helloExtensions(body).some(({ type, bytes }) => NAME_LIST_EXTENSIONS.has(type) && bytes > MAX_NAME_LIST_BYTES))
    throw new Error(TOO_LONG_ERROR);
}

/**
 * Lists the extensions of a ClientHello, and throws if it is too large. The version, random, session ID, cipher suites
 * and compression methods precede them (RFC 8446 §4.1.2).
 */
function helloExtensions(body: Buffer): readonly { readonly type: number; readonly bytes: number }[] {
  if (body.length > MAX_HELLO_BYTES) throw new Error(TOO_LONG_ERROR);
  const tail = [1, 2, 1].reduce((rest, lengthBytes) => readVector(rest, lengthBytes)[1], body.subarray(2 + 32));
  const found = [];
  for (let extensions = tail.subarray(2); extensions.length > 0;) {
    const [content, rest] = readVector(extensions.subarray(2), 2);
    found.push({ type: extensions.readUInt16BE(0), bytes: content.length });
    extensions = rest;
  }
  return found;
}

/**
 * Parses a Certificate message (RFC 5246 §7.4.2). TLS 1.3 adds a context to the list and extensions to each entry (RFC
 * 8446 §4.4.2).
 */
function parseCertificateList(body: Buffer, isTls13: boolean): readonly Buffer[] {
  const chain: Buffer[] = [];
  let [list] = readVector(isTls13 ? readVector(body, 1)[1] : body, 3);
  while (list.length > 0) {
    const [certificate, rest] = readVector(list, 3);
    chain.push(certificate);
    list = isTls13 ? readVector(rest, 2)[1] : rest;
  }
  return chain;
}

/** Reads a vector with a length prefix of `lengthBytes` bytes. Returns its content and the bytes that follow it. */
function readVector(bytes: Buffer, lengthBytes: number): readonly [content: Buffer, rest: Buffer] {
  const end = bytes.length < lengthBytes ? Infinity : lengthBytes + bytes.readUIntBE(0, lengthBytes);
  if (end > bytes.length) throw new Error("local error: tls: error decoding message");
  return [bytes.subarray(lengthBytes, end), bytes.subarray(end)];
}
