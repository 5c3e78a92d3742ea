import { hash, randomBytes, randomFillSync } from "node:crypto";
import type { SecureContext } from "node:tls";
import { after } from "../../lib/timers/after.ts";
import type { Certificate } from "../x509/certificate.ts";

/*
 * TLS session tickets. A client presents no certificates in a resumed handshake, so each ticket names the chain that its
 * client presented in the full one. The server resumes the session only if it would accept that chain now. Otherwise it
 * ignores the ticket, and the client presents its current certificates in a full handshake.
 */

/** The size of a ticket's name, of its IV, and of each of its two keys. */
const PART_BYTES = 16;
/**
 * New keys end all sessions. A client thus proves at least this often that it holds its private key, and stolen keys
 * reveal no older TLS 1.2 traffic than this.
 */
export const KEY_LIFETIME_MS = 60 * 60 * 1000;
/** A hello can offer hundreds of tickets. A normal client offers one, and repeats it if it must send a second hello. */
const MAX_OFFERS = 4;
/** A ticket contains its client's certificate, and must fit into a hello that `HandshakeScreen` accepts. */
const MAX_LEAF_BYTES = 8 * 1024;

/** The keys that sign and encrypt a port's tickets, in memory that all its threads share. */
export type TicketKeys = Uint8Array<SharedArrayBuffer>;

/** Creates keys that change periodically. A thread that reads them during a change only loses one ticket. */
export function rotatingTicketKeys(): TicketKeys {
  const keys = new Uint8Array(new SharedArrayBuffer(2 * PART_BYTES));
  const rotate = (): void => {
    randomFillSync(keys);
    after(KEY_LIFETIME_MS, rotate, { keepsAlive: false });
  };
  rotate();
  return keys;
}

export interface TicketHooks {
  /** Returns the chain that the client has presented or resumed. It is empty if the port asks for none. */
  readonly chain: () => readonly Certificate[];
  /** Decides whether the session may be resumed. A client can send any name, because OpenSSL checks the ticket later. */
  readonly mayResume: (isNamed: (chain: readonly Certificate[]) => boolean) => boolean;
}

/** Whether to use the ticket, its signing key and its encryption key. A new ticket also needs its name and its IV. */
type TicketDecision = readonly [0 | 1, Uint8Array, Uint8Array, Uint8Array?, Uint8Array?];

/** Node's internal handle of a context. */
interface ContextHandle {
  onticketkeycallback?: (name: Buffer, iv: Buffer, isNew: boolean) => TicketDecision;
  enableTicketKeyCallback(): void;
}

const UNUSED = new Uint8Array(PART_BYTES);
const NO_TICKET: TicketDecision = [0, UNUSED, UNUSED, UNUSED, UNUSED];

/** The handshake whose input OpenSSL is processing. Node does not tell the callback which socket it is about. */
let running: HandshakeTickets | undefined;

/** Makes a context ask the running handshake about each ticket. */
export function controlTickets(secureContext: SecureContext): SecureContext {
  const handle = secureContext.context as ContextHandle;
  handle.onticketkeycallback = (name, _iv, isNew) => running?.decide(name, isNew) ?? NO_TICKET;
  handle.enableTicketKeyCallback();
  return secureContext;
}

/** Issues and accepts the tickets of one handshake on the listening side. */
export class HandshakeTickets {
  readonly #keys: TicketKeys;
  readonly #hooks: TicketHooks;
  #offerCount = 0;

  constructor(keys: TicketKeys, hooks: TicketHooks) {
    this.#keys = keys;
    this.#hooks = hooks;
  }

  /** Runs a function that passes this handshake's input to OpenSSL. */
  during(feed: () => void): void {
    // oxlint-disable-next-line typescript/no-this-alias -- the context's callback has no other way to find it
    running = this;
    try {
      feed();
    } finally {
      running = undefined;
    }
  }

  decide(name: Buffer, isNew: boolean): TicketDecision {
    const keys = [this.#keys.slice(0, PART_BYTES), this.#keys.slice(PART_BYTES)] as const;
    if (isNew) {
      const chain = this.#hooks.chain();
      const isTooLarge = (chain[0]?.x509.raw.length ?? 0) > MAX_LEAF_BYTES;
      return isTooLarge ? NO_TICKET : [1, ...keys, nameOf(chain), randomBytes(PART_BYTES)];
    }
    const mayResume = ++this.#offerCount <= MAX_OFFERS && this.#hooks.mayResume((chain) => name.equals(nameOf(chain)));
    return mayResume ? [1, ...keys] : NO_TICKET;
  }
}

const names = new WeakMap<readonly Certificate[], Uint8Array>();

/** Returns the name of a chain's tickets, which is the same on every thread. */
function nameOf(chain: readonly Certificate[]): Uint8Array {
  const name =
    names.get(chain) ??
    hash("sha256", Buffer.concat(chain.map(({ x509 }) => x509.raw)), "buffer").subarray(0, PART_BYTES);
  names.set(chain, name);
  return name;
}
